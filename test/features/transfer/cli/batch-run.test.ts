/** Batches: order per key, results in input order, bounds, stopping, and unknown outcomes. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { BatchRun } from '../../../../src/features/transfer/cli/batch-run.ts';
import type { BatchLine } from '../../../../src/features/transfer/cli/batch-run.ts';
import { readLines } from '../../../../src/cli/operations/line-reader.ts';
import { keysOf } from '../../../../src/cli/verbs/index.ts';
import type { KeyOperation } from '../../../../src/cli/verbs/index.ts';
import { parseOperationLine } from '../../../../src/features/transfer/cli/export-lines.ts';
import type { Outcome } from '../../../../src/cli/operations/operation-outcome.ts';
import { OmnikvError, UnknownOutcomeError } from '../../../../src/core/base/errors.ts';

const DONE: Outcome = { kind: 'ok', answer: { json: { version: 1 } } };
const UNKNOWN: Outcome = { kind: 'unknown', error: new UnknownOutcomeError('?'), facts: {} };
const DOWN: Outcome = {
  kind: 'failed',
  error: new OmnikvError('OMNIKV_UNREACHABLE', 'nobody'),
  facts: {},
};

interface Call {
  readonly operation: KeyOperation;
  readonly settle: (outcome: Outcome) => void;
}

interface Setup {
  readonly concurrency?: number;
  readonly write?: (lines: string) => Promise<void> | undefined;
  readonly answer?: (operation: KeyOperation) => Outcome;
}

/** Answers at once with `answer`; without one the test settles `calls` itself. */
function setUp({ concurrency = 4, write, answer }: Setup = {}) {
  const calls: Call[] = [];
  const written: string[] = [];
  let readCount = 0;
  const batch = new BatchRun({
    concurrency,
    run: async (operation) => {
      if (answer !== undefined) return await Promise.resolve(answer(operation));
      return await new Promise<Outcome>((settle) => calls.push({ operation, settle }));
    },
    write: (lines) => {
      written.push(lines);
      return write?.(lines);
    },
    onStop: () => undefined,
  });
  async function* linesOf(lines: readonly string[]): AsyncGenerator<BatchLine, void> {
    for (const [index, line] of lines.entries()) {
      const parsed = parseOperationLine(line);
      readCount += 1;
      if (parsed !== undefined) yield { line: index + 1, parsed };
      await Promise.resolve();
    }
  }
  const answers = () =>
    written
      .join('')
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as { line: number; outcome: string; error?: Coded });
  const run = async (lines: readonly string[]) => await batch.run(linesOf(lines));
  return { batch, calls, answers, run, readCount: () => readCount };
}

it('reports the operations already sent before it throws an input error', async () => {
  const { batch, answers } = setUp({ answer: () => DONE });
  function* truncated(): Generator<BatchLine, void> {
    yield { line: 1, parsed: parseOperationLine('incr a')! };
    yield { line: 2, parsed: parseOperationLine('incr a')! };
    throw new Error('unexpected end of file');
  }
  await expect(batch.run(truncated())).rejects.toThrow('unexpected end of file');
  expect(answers().map(({ outcome }) => outcome)).toEqual(['ok', 'ok']);
});

it('orders a transaction on each of its keys, and a quota after everything', async () => {
  const { calls, run } = setUp();
  const lines = [
    'put a 1',
    "txn 'check a 1; put b 2'",
    'mget c b',
    'put d 1',
    'quota 1MiB',
    'put e 1',
  ];
  const done = run(lines);
  const waves: string[][] = [];
  while (waves.flat().length < lines.length) {
    await new Promise((resolve) => setImmediate(resolve));
    const wave = calls.splice(0);
    if (wave.length > 0) waves.push(wave.map(({ operation }) => keysOf(operation).join('')));
    for (const { settle } of wave) settle(DONE);
  }
  await done;
  expect(waves).toEqual([['a', 'd'], ['ab'], ['cb'], [''], ['e']]);
});

interface Coded {
  readonly code: string;
}

/** Waits until the batch can make no more progress without a response. */
async function settled(): Promise<void> {
  for (let turn = 0; turn < 20; turn += 1) await new Promise(setImmediate);
}

describe('a batch', () => {
  it('prints results in input order, whatever order the cluster responds in', async () => {
    const { calls, answers, run } = setUp();
    const running = run(['put a 1', '# nothing', 'putt', 'put b 1', 'put c 1']);
    await settled();
    expect(calls).toHaveLength(3);
    for (const call of [...calls].reverse()) call.settle(DONE);
    await running;
    expect(answers().map(({ line }) => line)).toEqual([1, 3, 4, 5]);
    expect(answers()[1]).toMatchObject({ line: 3, column: 1, outcome: 'failed' });
  });

  it('has as many operations in flight as asked for', async () => {
    const { calls, run } = setUp({ concurrency: 2 });
    const running = run(['get a', 'put b 1', 'put c 1', 'put d 1']);
    await settled();
    calls[0]?.settle(DONE);
    await settled();
    const open = calls.length - 1;
    expect(open).toBe(2);
    for (let at = 1; at < 4; at += 1) {
      calls[at]?.settle(DONE);
      await settled();
    }
    await running;
  });

  it('never reorders the operations on one key, including scans', async () => {
    const name = fc.constantFrom('a', 'b', 'c', 'd');
    const line = fc.oneof(
      { weight: 4, arbitrary: name.map((key) => `incr ${key}`) },
      { weight: 4, arbitrary: name.map((key) => `get ${key}`) },
      { weight: 2, arbitrary: fc.tuple(name, name).map(([x, y]) => `del ${x} ${y}`) },
      { weight: 1, arbitrary: fc.constant('scan') },
    );
    const lines = fc.array(line, { minLength: 1, maxLength: 60 });
    const draws = fc.iterator(fc.nat(), { minLength: Infinity });
    await fc.assert(
      fc.property(lines, draws, fc.integer({ min: 1, max: 8 }), async (wanted, draw, n) => {
        const { calls, answers, run } = setUp({ concurrency: n });
        const running = run(wanted);
        const open: { readonly keys: readonly string[]; readonly call: Call }[] = [];
        const order: string[] = [];
        for (let seen = 0, done = 0; done < wanted.length; done += 1) {
          await settled();
          for (; seen < calls.length; seen += 1) {
            const call = calls[seen]!;
            const keys = keysOf(call.operation);
            const isScan = call.operation.kind === 'scan';
            const clash = open.filter((other) => {
              return isScan || other.keys.length === 0 || other.keys.some((k) => keys.includes(k));
            });
            expect(clash).toEqual([]);
            open.push({ keys, call });
            order.push(...keys.map((key) => `${key} ${JSON.stringify(kindOf(call.operation))}`));
          }
          expect(open.length).toBeLessThanOrEqual(n);
          const [next] = open.splice((draw.next().value as number) % open.length, 1);
          next?.call.settle(DONE);
        }
        await running;
        expect(answers().map(({ line: number }) => number)).toEqual(wanted.map((_, at) => at + 1));
        for (const key of ['a', 'b', 'c', 'd']) {
          expect(order.filter((item) => item.startsWith(key))).toEqual(expectedOf(wanted, key));
        }
      }),
      { numRuns: 60 },
    );
  });

  it('sends nothing more for a key after an unknown outcome on it', async () => {
    const { answers, batch, run } = setUp({
      concurrency: 1,
      answer: (operation) => (keysOf(operation).includes('a') ? UNKNOWN : DONE),
    });
    await run(['put a 1', 'put b 1', 'put a 2', 'del b a', 'scan', 'put b 2']);
    const codes = answers().map(({ outcome, error }) => error?.code ?? outcome);
    const notSent = 'OMNIKV_NOT_SENT';
    expect(codes).toEqual(['OMNIKV_UNKNOWN_OUTCOME', 'ok', notSent, notSent, notSent, 'ok']);
    expect(batch.tally.error()).toMatchObject({ exit: 75 });
  });

  it('reads no further than its window while a response is missing or the output is blocked', async () => {
    const lines = Array.from({ length: 5_000 }, (_, at) => `put k${at} 1`);
    const first = setUp();
    const running = first.run(lines);
    await settled();
    for (let at = 1; at < first.calls.length; at += 1) {
      first.calls[at]?.settle(DONE);
      await new Promise(setImmediate);
    }
    expect(first.readCount()).toBeLessThanOrEqual(1_026);
    first.batch.stop('the test is over');
    first.calls[0]?.settle(DONE);
    await running;

    let goOn: () => void = () => undefined;
    const write = () => new Promise<void>((resolve) => (goOn = resolve));
    const second = setUp({ answer: () => DONE, write });
    const alsoRunning = second.run(lines);
    await settled();
    const readCount = second.readCount();
    await settled();
    expect(second.readCount()).toBe(readCount);
    expect(readCount).toBeLessThan(2_100);
    while (second.answers().length < lines.length) {
      goOn();
      await new Promise(setImmediate);
    }
    goOn();
    await alsoRunning;
    expect(second.batch.tally.error()).toBeUndefined();
  });

  it('stops on request, waits for the operations in flight, and reports the rest as not sent', async () => {
    const { batch, calls, answers, run } = setUp({ concurrency: 1 });
    const running = run(['put a 1', 'put b 1', 'put c 1']);
    await settled();
    batch.stop('enough');
    calls[0]?.settle(DONE);
    await running;
    expect(answers().map(({ outcome }) => outcome)).toEqual(['ok', 'failed', 'failed']);
    expect(batch.tally.error()).toMatchObject({ code: 'OMNIKV_NOT_SENT', exit: 1 });
  });

  it('stops when the cluster no longer responds', async () => {
    const { batch, answers, run } = setUp({ answer: () => DOWN });
    await run(Array.from({ length: 5_000 }, (_, at) => `put k${at} 1`));
    expect(answers().length).toBeLessThan(1_100);
    expect(batch.stopReason).toContain('did not answer');
    expect(batch.tally.error()).toMatchObject({ code: 'OMNIKV_UNREACHABLE', exit: 69 });
  });

  it('gives up after one full window of failures, which is two for large gets', async () => {
    let askedCount = 0;
    const answer = (): Outcome => {
      askedCount += 1;
      return DOWN;
    };
    const { batch, run } = setUp({ concurrency: 256, answer });
    await run(Array.from({ length: 500 }, (_, at) => `get k${at}`));
    expect(batch.stopReason).toContain('did not answer');
    expect(askedCount).toBeLessThan(20);
  });

  it('exits with the status of its failures, or with 1 if their statuses differ', async () => {
    const failed = (code: 'OMNIKV_KEY_NOT_FOUND' | 'OMNIKV_OVERFLOW'): Outcome => {
      return { kind: 'failed', error: new OmnikvError(code, 'x'), facts: {} };
    };
    const answer = (operation: KeyOperation): Outcome => {
      if (operation.kind === 'get') return failed('OMNIKV_KEY_NOT_FOUND');
      return keysOf(operation).includes('n') ? failed('OMNIKV_OVERFLOW') : DONE;
    };
    const exitOf = async (...lines: readonly string[]) => {
      const { batch, run } = setUp({ answer });
      await run(lines);
      return batch.tally.error()?.exit ?? 0;
    };
    expect(await exitOf()).toBe(0);
    expect(await exitOf('put a 1')).toBe(0);
    expect(await exitOf('get a', 'put a 1', 'get b')).toBe(4);
    expect(await exitOf('incr n', 'put a 1')).toBe(5);
    expect(await exitOf('get')).toBe(64);
    expect(await exitOf('get a', 'incr n')).toBe(1);
  });
});

function kindOf(operation: KeyOperation): string {
  return operation.kind === 'change' ? operation.operation.kind : operation.kind;
}

/** The operations that the lines apply to a key, in input order. */
function expectedOf(lines: readonly string[], key: string): readonly string[] {
  return lines.flatMap((line) => {
    const [verb = '', ...keys] = line.split(' ');
    const kinds: Readonly<Record<string, string>> = { incr: 'increment', del: 'delete' };
    return keys.includes(key) ? [`${key} ${JSON.stringify(kinds[verb] ?? verb)}`] : [];
  });
}

describe('the lines of a stream', () => {
  async function read(chunks: readonly Uint8Array[], limitBytes?: number): Promise<unknown[]> {
    const lines: unknown[] = [];
    async function* stream(): AsyncGenerator<Uint8Array, void> {
      for (const chunk of chunks) yield await Promise.resolve(chunk);
    }
    for await (const line of readLines(stream(), { limitBytes })) {
      lines.push(line.kind === 'text' ? line.text : line.kind);
    }
    return lines;
  }

  it('are the same however the bytes are split into chunks', async () => {
    const cut = fc.array(fc.nat({ max: 30 }));
    await fc.assert(
      fc.property(fc.array(fc.string({ unit: 'grapheme' })), cut, async (texts, cuts) => {
        const lines = texts.map((text) => text.replaceAll(/[\0\r\n\ufeff]/g, ''));
        const bytes = Buffer.from(lines.map((line) => `${line}\n`).join(''));
        const ends = [...cuts.map((at) => at % (bytes.length + 1)).sort((a, b) => a - b)];
        const chunks = [...ends, bytes.length].map((end, at) => {
          return bytes.subarray(at === 0 ? 0 : ends[at - 1], end);
        });
        expect(await read(chunks)).toEqual(lines);
      }),
    );
  });

  it('may end with CR LF or no newline, and may begin with a byte order mark', async () => {
    const bytes = Buffer.from('\ufeffa\r\n\nb');
    expect(await read([bytes])).toEqual(['a', '', 'b']);
  });

  it('are flagged if they are too long or not UTF-8, without affecting the next line', async () => {
    const bad = Buffer.from([0x61, 0xff, 0x0a]);
    expect(await read([bad, Buffer.from('b\n')])).toEqual(['notUtf8', 'b']);
    const long = Buffer.from(`${'x'.repeat(30)}\nb\n`);
    expect(await read([long.subarray(0, 15), long.subarray(15)], 10)).toEqual(['tooLong', 'b']);
  });
});
