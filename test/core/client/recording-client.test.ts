/** A handle that records its history for the checker: responses, failures and unknown outcomes. */

import { afterEach, describe, expect, test } from 'vitest';
import {
  checkHistory,
  HistoryParser,
  parseHistory,
  type HistoryEntry,
} from '../../../src/lab/checker/index.ts';
import { startRecording, type RecordHistoryOptions } from '../../../src/lab/checker/recording.ts';
import { Client } from '../../../src/core/client/client.ts';
import { Handle } from '../../../bench/omnikv/handle.ts';
import { DrivenTime } from './driven-time.ts';
import { FakeCluster } from './fake-cluster.ts';

interface Recording {
  readonly cluster: FakeCluster;
  readonly client: Handle;
  readonly entries: () => readonly HistoryEntry[];
}

function recordHistory({ sender }: Handle, options: RecordHistoryOptions): Handle {
  return new Handle(startRecording(options)(new Client(sender)).sender);
}

function record(): Recording {
  const cluster = new FakeCluster();
  const lines: string[] = [];
  const clock = { nowMs: () => cluster.time.nowMs() };
  const writeLine = (line: string): unknown => lines.push(line);
  const client = recordHistory(cluster.connect(), { writeLine, clock });
  const entries = (): readonly HistoryEntry[] => {
    const parsed = parseHistory(lines.join('\n'));
    if (!parsed.ok) throw new Error(parsed.error.reason);
    return parsed.entries;
  };
  return { cluster, client, entries };
}

const text = (value: string) => ({ kind: 'text', value }) as const;
const u64 = (value: bigint) => ({ kind: 'u64', value }) as const;

describe('a recorded handle', () => {
  const driven = new DrivenTime();
  afterEach(() => driven.stop());
  const setUp = (): Recording => {
    const recording = record();
    driven.drive(recording.cluster.time);
    return recording;
  };

  test('returns the same results as the wrapped handle, and records each of them', async () => {
    const { client, entries } = setUp();
    await client.put('a', 5n);
    expect(await client.increment('a')).toBe(6n);
    expect((await client.get('a'))?.value).toEqual({ kind: 'u64', value: 6n });
    await client.send({
      kind: 'compareAndSet',
      key: 'a',
      expected: u64(6n),
      replacement: text('x'),
    });
    expect(await client.delete(['a'])).toBe(1);
    expect(await client.delete(['a', 'b', 'a'])).toBe(0);
    await client.execute({ kind: 'increment', key: 'n', by: 2n });
    client.close();
    expect(entries().map(({ operation, result }) => [operation.kind, result])).toMatchObject([
      ['put', { kind: 'stored' }],
      ['increment', { kind: 'number', value: 6n }],
      ['get', { kind: 'value', value: { kind: 'u64', value: 6n } }],
      ['compareAndSet', { kind: 'swapped' }],
      ['delete', { kind: 'deleted', wasPresent: true }],
      ['delete', undefined],
      ['delete', undefined],
      ['increment', { kind: 'number', value: 2n }],
    ]);
    expect(checkHistory(entries())).toEqual({ kind: 'valid' });
  });

  test('records a result that arrives as an error as a completed operation', async () => {
    const { client, entries } = setUp();
    await client.put('a', text('x'));
    await expect(client.put('a', 1n, { ifAbsent: true })).rejects.toThrow('another value');
    await expect(client.put('a', 1n, { ifVersion: 99 })).rejects.toThrow('another value');
    await client.send({
      kind: 'compareAndSet',
      key: 'b',
      expected: u64(1n),
      replacement: u64(2n),
    });
    await expect(client.increment('a')).rejects.toThrow('not hold a number');
    await client.put('a', 2n ** 64n - 1n);
    await expect(client.increment('a')).rejects.toThrow('64 bits');
    client.close();
    expect(entries().map(({ result }) => result)).toMatchObject([
      { kind: 'stored' },
      { kind: 'conditionFailed', actual: { value: text('x') } },
      { kind: 'conditionFailed', actual: { value: text('x') } },
      { kind: 'conditionFailed', actual: { value: undefined } },
      { kind: 'notANumber' },
      { kind: 'stored' },
      { kind: 'overflow' },
    ]);
    expect(checkHistory(entries())).toEqual({ kind: 'valid' });
  });

  test('omits calls that were never sent', async () => {
    const { cluster, client, entries } = setUp();
    for (const node of cluster.nodes.values()) node.state = 'down';
    await expect(client.put('a', 1n)).rejects.toThrow();
    await expect(client.put('', 1n)).rejects.toThrow();
    client.close();
    expect(entries()).toEqual([]);
  });

  test('records no end for an unknown outcome, and never reuses its caller number (C4)', async () => {
    const { cluster, client, entries } = setUp();
    for (const node of cluster.nodes.values()) {
      node.script = ({ body }) => {
        const isRequest = body.kind === 'execute' && body.command.kind === 'request';
        return { kind: isRequest ? 'executeAndForget' : 'serve' };
      };
    }
    await expect(client.put('a', 1n, { deadlineMs: 200 })).rejects.toThrow('not known');
    expect((await client.get('a'))?.value).toEqual({ kind: 'u64', value: 1n });
    client.close();
    const [put, get] = entries();
    expect(put).toMatchObject({ client: 0, return: undefined, result: undefined });
    expect(get).toMatchObject({ client: 1 });
    expect(checkHistory(entries())).toEqual({ kind: 'valid' });
  });

  test('gives concurrent calls distinct caller numbers, and reuses them afterwards', async () => {
    const { client, entries } = setUp();
    await Promise.all(['a', 'b', 'c'].map(async (key) => await client.increment(key)));
    await client.increment('d');
    client.close();
    expect(entries().map((entry) => entry.client)).toEqual([0, 1, 2, 0]);
  });

  test('shares one history and clock with other handles, but no caller numbers', async () => {
    const cluster = new FakeCluster();
    driven.drive(cluster.time);
    const parser = new HistoryParser();
    const record = startRecording({
      writeLine: (line) => expect(parser.add(line)).toBeUndefined(),
      clock: { nowMs: () => cluster.time.nowMs() },
    });
    const handles = [record(cluster.connect()), record(cluster.connect())];
    const get = { kind: 'get', key: 'a', consistency: 'linearizable' } as const;
    await Promise.all(handles.map(async (handle) => await handle.send(get)));
    for (const handle of handles) handle.close();
    const history = parser.finish();
    const entries = history.ok ? history.entries : [];
    expect(entries.map((entry) => entry.client)).toEqual([0, 1]);
    const times = entries.flatMap((entry) => [entry.call, entry.return]);
    expect(new Set(times).size).toBe(4);
    expect(checkHistory(entries)).toEqual({ kind: 'valid' });
  });

  test.each(['call', 'return', 'failed'])(
    'a line with "%s" that cannot be written fails its own call, and no other',
    async (field) => {
      const cluster = new FakeCluster();
      driven.drive(cluster.time);
      const full = Object.assign(new Error('no space'), { code: 'ENOSPC' });
      let isFull = true;
      const client = recordHistory(cluster.connect(), {
        writeLine: (line) => {
          if (isFull && line.includes(`"${field}"`)) throw full;
        },
        clock: { nowMs: () => cluster.time.nowMs() },
      });
      if (field === 'failed') for (const node of cluster.nodes.values()) node.state = 'down';
      await expect(client.put('a', 1n)).rejects.toMatchObject({ code: 'OMNIKV_IO', cause: full });
      isFull = false;
      for (const node of cluster.nodes.values()) node.state = 'up';
      await client.put('a', 2n);
      client.close();
    },
  );

  test('omits local reads, scans and repeated requests', async () => {
    const { client, entries } = setUp();
    await client.get('a', { consistency: 'local', node: 2 });
    await client.scan();
    await client.ping(1);
    await client.status(1).catch(() => undefined);
    const requestId = `${'0'.repeat(32)}@1`;
    await client.execute({ kind: 'increment', key: 'n', by: 1n }, { requestId });
    client.close();
    expect(entries()).toEqual([]);
  });
});
