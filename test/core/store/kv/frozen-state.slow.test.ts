/**
 * A snapshot is the state of one moment, whatever happens while it is read, and the same on every
 * node.
 */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { hasEqualBytes } from '../../../../src/core/base/bytes.ts';
import type { Command } from '../../../../src/core/store/kv/operations/command.ts';
import type { FrozenState } from '../../../../src/core/store/kv/frozen-state.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import type { Value } from '../../../../src/core/store/kv/model/value.ts';
import { SNAPSHOT_CHUNK_BYTES } from '../../../../src/core/base/limits.ts';
import {
  crc32OfChunk,
  decodeChunk,
  SnapshotEncoder,
  type SnapshotPart,
} from '../../../../src/core/store/wire/snapshot-codec.ts';
import { crc32, crc32OfRange } from '../../../../src/core/base/codec/checksum.ts';
import { readU32, writeU32 } from '../../../../src/core/log/storage/format/little-endian.ts';
import { aCommand, nonceOf } from './arbitraries.ts';

const CLUSTER = { clusterId: '0123456789abcdef0123456789abcdef', loggedBytes: 7 };

function apply(stateMachine: KvStateMachine, commands: readonly Command[]): void {
  for (const command of commands) stateMachine.apply(stateMachine.appliedIdx, command);
}

function newStateMachine(): KvStateMachine {
  const stateMachine = new KvStateMachine();
  apply(stateMachine, [{ kind: 'configure', sessionLimit: 3, oneShotLimit: 4 }]);
  return stateMachine;
}

/** All chunks. `between` runs after each of them. */
function chunksOf(frozen: FrozenState, between = (): void => undefined): Uint8Array[] {
  const encoder = new SnapshotEncoder(frozen.snapshotIdx);
  const chunks: Uint8Array[] = [];
  for (let part = frozen.next(); part !== undefined; part = frozen.next()) {
    chunks.push(encoder.encode(part.kind === 'head' ? { ...part, ...CLUSTER } : part).slice());
    between();
  }
  return [...chunks, encoder.end()];
}

/** `toEqual` takes seconds for some megabytes. */
function isSame(a: readonly Uint8Array[], b: readonly Uint8Array[]): boolean {
  return a.length === b.length && a.every((chunk, i) => hasEqualBytes(chunk, b[i]!));
}

function partOf(chunk: Uint8Array): SnapshotPart {
  const decoded = decodeChunk(chunk);
  if (!decoded.ok) throw new Error(decoded.error.reason);
  return decoded.value;
}

function load(stateMachine: KvStateMachine, chunks: readonly Uint8Array[], appliedIdx: number) {
  for (const part of chunks.map(partOf)) if (part.kind !== 'end') stateMachine.load(part);
  stateMachine.endLoading(appliedIdx);
}

let nonces = 100;
const put = (key: string, value: Value): Command => ({
  kind: 'oneShot',
  nonce: nonceOf(nonces++),
  floorIdx: Number.MAX_SAFE_INTEGER,
  operation: { kind: 'put', key, value, condition: undefined },
});
const text = (size: number, letter = 'x'): Value => ({ kind: 'text', value: letter.repeat(size) });
const number = (value: number): Value => ({ kind: 'u64', value: BigInt(value) });

/** A command with the lowest floor that its index allows. */
function fresh(stateMachine: KvStateMachine, commands: readonly Command[]): void {
  for (const command of commands) {
    const floorIdx = stateMachine.appliedIdx;
    apply(stateMachine, [command.kind === 'oneShot' ? { ...command, floorIdx } : command]);
  }
}

describe('a frozen state', () => {
  it('keeps the bytes from when it was frozen, whatever is applied between two parts', async () => {
    const large = fc
      .tuple(fc.constantFrom('a', 'b', 'large 1', 'large 2', 'large 3'), fc.nat(9))
      .map(([key, letter]) => put(key, text(400_000, String(letter))));
    const commands = fc.array(fc.oneof({ weight: 6, arbitrary: aCommand }, large), {
      maxLength: 60,
    });
    await fc.assert(
      fc.property(commands, fc.array(commands, { minLength: 8, maxLength: 8 }), (before, later) => {
        const [busy, still] = [newStateMachine(), newStateMachine()];
        fresh(busy, before);
        fresh(still, before);
        const steps = later.values();
        const chunks = chunksOf(busy.freeze(), () => fresh(busy, steps.next().value ?? []));
        expect(isSame(chunks, chunksOf(still.freeze()))).toBe(true);
      }),
      { numRuns: 40 },
    );
  });

  it('loads into a state that stays byte-identical to one that applied the whole log', async () => {
    const commands = fc.array(aCommand, { maxLength: 80 });
    await fc.assert(
      fc.property(commands, commands, commands, (before, stale, later) => {
        const [source, target] = [newStateMachine(), newStateMachine()];
        fresh(source, before);
        fresh(target, stale);
        load(target, chunksOf(source.freeze()), source.appliedIdx);
        for (const commandsOfAll of [[], later]) {
          fresh(source, commandsOfAll);
          fresh(target, commandsOfAll);
          expect(target.digest()).toBe(source.digest());
          expect(isSame(chunksOf(target.freeze()), chunksOf(source.freeze()))).toBe(true);
        }
      }),
      { numRuns: 100 },
    );
  });

  it.each([0, 1_023, 1_024, 4_095, 4_096, 8_999])(
    'keeps the only string or long key among numbers, although it is deleted meanwhile: row %i',
    (row) => {
      for (const [key, value] of [
        ['text', text(0)],
        ['a key beside its record', number(1)],
      ] as const) {
        const [source, target] = [newStateMachine(), new KvStateMachine()];
        for (let n = 0; n < 9_000; n++)
          fresh(source, [n === row ? put(key, value) : put(`k${n}`, number(n))]);
        const [digest, frozen] = [source.digest(), source.freeze()];
        const operation = { kind: 'delete', keys: [key] } as const;
        fresh(source, [{ kind: 'oneShot', nonce: nonceOf(1), floorIdx: 0, operation }]);
        expect(source.store.get(key)).toBeUndefined();
        load(target, chunksOf(frozen), frozen.snapshotIdx);
        expect(target.digest()).toBe(digest);
      }
    },
  );

  it('has chunks whose header checksums match the bytes read back (D28)', async () => {
    await fc.assert(
      fc.property(fc.array(aCommand, { maxLength: 40 }), (commands) => {
        const stateMachine = newStateMachine();
        fresh(stateMachine, commands);
        const chunks = chunksOf(stateMachine.freeze());
        const checksum = chunks.reduce((seed, chunk) => crc32OfChunk(chunk, seed), 0);
        expect(checksum).toBe(crc32(Buffer.concat(chunks)));
      }),
    );
  });

  it('keeps thousands of rows as they were while all of them change, and scans after loading', () => {
    const stateMachine = newStateMachine();
    const count = 30_000;
    const keyOf = (n: number): string => (n % 50 === 0 ? `a key beside its record ${n}` : `k${n}`);
    for (let n = 0; n < count; n++) fresh(stateMachine, [put(keyOf(n), number(n))]);
    const digest = stateMachine.digest();
    const { appliedIdx } = stateMachine;
    const frozen = stateMachine.freeze();
    let keptBytes = 0;
    let changed = 0;
    const chunks = chunksOf(frozen, () => {
      for (const end = changed + count / 2; changed < Math.min(end, count); changed++) {
        const keys = [keyOf(count - 1 - changed)];
        const operation = { kind: 'delete', keys } as const;
        const change = changed % 2 === 0 ? put(keys[0]!, text(9)) : put(keys[0]!, number(0));
        fresh(stateMachine, [changed % 3 === 0 ? ({ ...change, operation } as Command) : change]);
      }
      keptBytes = Math.max(keptBytes, frozen.keptBytes);
    });
    expect(keptBytes).toBeGreaterThan(count * 10);
    expect(frozen.keptBytes).toBe(0);
    const rowParts = chunks.map(partOf).filter(({ kind }) => kind === 'rows');
    expect(rowParts.length).toBeGreaterThanOrEqual(3);
    const target = new KvStateMachine();
    load(target, chunks, appliedIdx);
    expect(target.digest()).toBe(digest);
    expect(target.store.keyCount).toBe(count);
    const scan = { prefix: 'k2', from: undefined, to: undefined, limit: 2, isReverse: true };
    const { items } = target.store.scan({ ...scan, isKeysOnly: true });
    expect(items.map(({ key }) => key)).toEqual(['k29999', 'k29998']);
    expect(target.store.get('k9999')?.value).toEqual(number(9_999));
  });

  it('returns strings in small parts, one per turn of the event loop (R8)', () => {
    const stateMachine = newStateMachine();
    for (let n = 0; n < 5_000; n++) fresh(stateMachine, [put(`k${n}`, text(200))]);
    const sizes = chunksOf(stateMachine.freeze()).map(({ length }) => length);
    expect(sizes.length).toBeGreaterThan(4);
    expect(Math.max(...sizes)).toBeLessThan(1.1 * SNAPSHOT_CHUNK_BYTES);
  });

  it('can be dropped halfway, and then costs nothing', () => {
    const stateMachine = newStateMachine();
    fresh(stateMachine, [put('a', number(1)), put('b', number(2))]);
    const frozen = stateMachine.freeze();
    frozen.next();
    frozen.thaw();
    fresh(stateMachine, [put('a', number(3))]);
    expect(frozen.keptBytes).toBe(0);
  });

  it('exposes no state while another one is loading, and keeps the old applied index until then', () => {
    const [source, target] = [newStateMachine(), newStateMachine()];
    const change = put('a', number(1));
    fresh(source, [change, put('b', number(2))]);
    const parts = chunksOf(source.freeze()).map(partOf);
    expect([target.isLoading, target.appliedIdx]).toEqual([false, 1]);
    target.load(parts[0] as Extract<SnapshotPart, { kind: 'head' }>);
    expect([target.isLoading, target.appliedIdx]).toEqual([true, 1]);
    expect(() => target.freeze()).toThrow(/can be frozen/);
    for (const part of parts.slice(1)) if (part.kind !== 'end') target.load(part);
    expect(target.findReply(change)).toBeUndefined();
    target.endLoading(3);
    expect(target.findReply(change)).toBeDefined();
    expect([target.isLoading, target.appliedIdx]).toEqual([false, 3]);
  });
});

describe('a chunk', () => {
  it('of the earliest snapshot format, whose head had no members, can be read', () => {
    const chunk = chunksOf(newStateMachine().freeze())[0]!;
    const bodyBytes = readU32(chunk, 0) - 1;
    const old = new Uint8Array(32 + Math.ceil(bodyBytes / 8) * 8);
    old.set(chunk.subarray(0, 32 + bodyBytes));
    writeU32(old, 0, bodyBytes);
    writeU32(old, 24, crc32OfRange(old, 32, 32 + bodyBytes));
    writeU32(old, 28, crc32OfRange(old, 0, 28));
    expect(partOf(old)).toEqual(partOf(chunk));
  });

  it('is rejected if any byte is wrong, or if it is truncated', () => {
    const stateMachine = newStateMachine();
    fresh(stateMachine, [put('a', number(1)), put('a longer key than a record has', text(3))]);
    for (const chunk of chunksOf(stateMachine.freeze())) {
      const bodyBytes = chunk[0]! + chunk[1]! * 256;
      for (let at = 0; at < 32 + bodyBytes; at++) {
        const damaged = chunk.slice();
        damaged[at]! ^= 1 + (at % 255);
        expect(decodeChunk(damaged).ok, `byte ${at}`).toBe(false);
      }
      for (let size = 0; size < chunk.length; size++) {
        expect(decodeChunk(chunk.subarray(0, size)).ok).toBe(false);
      }
    }
  });
});

it('a snapshot has the same bytes as in earlier versions, so both can serve chunks of it (D4)', () => {
  const stateMachine = newStateMachine();
  nonces = 100;
  for (let i = 0; i < 600; i++) {
    const size = [0, 7, 100, 1_024, 20_000][i % 5]!;
    const bytes = { kind: 'bytes', value: new Uint8Array(size).fill(i) } as const;
    const value = [number(i), text(size), text(size, '€'), bytes][i % 4]!;
    fresh(stateMachine, [put(`${'ключ'.repeat(i % 3)}${i % 151}`, value)]);
  }
  // As of commit f52bd28.
  expect(partOf(chunksOf(stateMachine.freeze()).at(-1)!)).toMatchInlineSnapshot(`
    {
      "chunkCount": 26,
      "digest": 2598738945,
      "kind": "end",
    }
  `);
});

it.each([
  ['text', 'text is not UTF-8'],
  ['u64', 'value kind 1 is neither text nor bytes'],
])(
  'a chunk with valid checksums and a wrong %s beside a record is rejected (N10)',
  (kind, reason) => {
    const value = { kind: kind as 'text', bytes: Uint8Array.of(0xff) };
    const beside = [{ row: 0, key: undefined, value }];
    const part = { kind: 'rows', firstRow: 0, records: new Uint8Array(32), beside } as const;
    expect(decodeChunk(new SnapshotEncoder(1).encode(part))).toMatchObject({ error: { reason } });
  },
);
