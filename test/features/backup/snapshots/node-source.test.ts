/** A stopped node's data can be read without changing its directory. */

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { nodeSource } from '../../../../src/features/backup/snapshots/index.ts';
import type { StateSource } from '../../../../src/features/backup/snapshots/state-source.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import { encodeCommand } from '../../../../src/core/store/kv/operations/command-codec.ts';
import type { Command } from '../../../../src/core/store/kv/operations/command.ts';
import { encodeEffects, set } from '../../../core/store/kv/redis/redis-state.ts';
import {
  CONFIGURE,
  countingEntries,
  putEntry,
  writeNodeData,
} from '../../../support/state-files.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

let root: string;
let path: string;
beforeEach(() => {
  root = testDirectory();
  path = join(root, 'node1');
});

const append = (fromIdx: number, entries: readonly Uint8Array[]) =>
  ({ kind: 'appendOnPrefix', fromIdx, entries }) as const;
const decide = (idx: number) => ({ kind: 'setDecidedIdx', idx }) as const;

function valuesIn(source: StateSource): Record<string, string> {
  const stateMachine = new KvStateMachine();
  for (const part of source.parts()) stateMachine.load(part);
  stateMachine.endLoading(source.snapshotIdx);
  const range = { prefix: '', from: undefined, to: undefined, limit: 100 };
  const { items } = stateMachine.store.scan({ ...range, isReverse: false, isKeysOnly: false });
  return Object.fromEntries(items.map(({ key, value }) => [key, String(value.value)]));
}

/** Names, times and bytes of all files. */
function picture(): unknown {
  return readdirSync(path, { recursive: true, encoding: 'utf8' }).map((name) => {
    const { mtimeMs, size } = statSync(join(path, name));
    const isFile = statSync(join(path, name)).isFile();
    return [name, mtimeMs, size, isFile && readFileSync(join(path, name)).toString('base64')];
  });
}

it('includes decided entries, and accepted entries not yet known to be decided', async () => {
  await writeNodeData(path, async ({ write }) => {
    await write(append(0, countingEntries(5)), decide(3));
  });
  const before = picture();
  const source = await nodeSource(path);
  expect([source.snapshotIdx, source.undecidedCount]).toEqual([5, 2]);
  expect(valuesIn(source)).toEqual({ key1: '1', key2: '2', key3: '3', key4: '4' });
  expect(valuesIn(source)).toEqual(valuesIn(source));
  expect(picture()).toEqual(before);
});

it('yields a large Redis value whole, as the reader of a backup does', async () => {
  const value = 'v'.repeat(4 * 2 ** 20);
  const effects = encodeEffects([set('large', value)]);
  const commands: Command[] = [
    { kind: 'level', level: 5 },
    { kind: 'register', nonce: new Uint8Array(16) },
    { kind: 'effects', index: 3, sessionId: 2, sequence: 1, effects, results: new Uint8Array(0) },
  ];
  const entries = [CONFIGURE, ...commands.map((command) => encodeCommand(command))];
  await writeNodeData(path, async ({ write }) => await write(append(0, entries), decide(4)));
  const parts = [...(await nodeSource(path)).parts()];
  const pieces = parts.flatMap((part) => (part.kind === 'redisKeys' ? part.pieces : []));
  expect(pieces.map((piece) => 'key' in piece && [piece.key, piece.content === value])).toEqual([
    ['large', true],
  ]);
});

it('leaves out entries that later ones have replaced', async () => {
  await writeNodeData(path, async ({ write }) => {
    await write(append(0, countingEntries(5)), decide(3));
    await write(append(3, [putEntry(3, 'other', { kind: 'text', value: 'kept' })]), decide(4));
  });
  const source = await nodeSource(path);
  expect([source.snapshotIdx, source.undecidedCount]).toEqual([4, 0]);
  expect(valuesIn(source)).toEqual({ key1: '1', key2: '2', other: 'kept' });
});

it('continues from the snapshot that the log names', async () => {
  const entries = countingEntries(9);
  await writeNodeData(path, async ({ write, snapshot }) => {
    await write(append(0, entries.slice(0, 6)), decide(4));
    await snapshot(entries.slice(0, 4));
    await write(append(6, entries.slice(6)), decide(8));
  });
  const before = picture();
  const source = await nodeSource(path);
  expect([source.snapshotIdx, source.undecidedCount]).toEqual([9, 1]);
  expect(Object.keys(valuesIn(source))).toHaveLength(8);
  expect(picture()).toEqual(before);
});

it('prefers a snapshot received from another node to a shorter log', async () => {
  const entries = countingEntries(8);
  await writeNodeData(path, async ({ write, snapshot }) => {
    await write(append(0, entries.slice(0, 2)), decide(1));
    await snapshot(entries.slice(0, 7));
    await write(append(7, entries.slice(7)));
  });
  const source = await nodeSource(path);
  expect([source.snapshotIdx, source.undecidedCount]).toEqual([8, 1]);
  expect(Object.keys(valuesIn(source))).toHaveLength(7);
});

it('rejects a node that has never stored any data', async () => {
  await writeNodeData(path, () => Promise.resolve());
  await expect(nodeSource(path)).rejects.toMatchObject({
    code: 'OMNIKV_DATA_MISSING',
    suggestions: [expect.stringContaining('another node')],
  });
});

it('rejects the data of a running node, and says what to do', async () => {
  await writeNodeData(path, async () => {
    await expect(nodeSource(path)).rejects.toMatchObject({
      code: 'OMNIKV_DATA_IN_USE',
      suggestions: [expect.stringContaining('omnikv backup'), expect.stringContaining('stop')],
    });
  });
});

it('picks the most up-to-date node when given the remains of a cluster', async () => {
  const round = (n: number) => {
    const ballot = { configurationId: 1, n, priority: 0, pid: 1 };
    return (['setPromise', 'setAcceptedRound'] as const).map((kind) => ({ kind, ballot }));
  };
  const nodes = { node1: [2, 4], node3: [3, 2], node4: [3, 3], 'node5-old': [9, 9] } as const;
  for (const [name, [n, length]] of Object.entries(nodes)) {
    const fill = append(0, countingEntries(length));
    await writeNodeData(join(root, name), ({ write }) => write(...round(n), fill));
  }
  const { path: chosen, snapshotIdx } = await nodeSource(root);
  expect([chosen, snapshotIdx]).toEqual([join(root, 'node4'), 3]);
});

it('picks a node that was catching up if it has decided more entries than the others hold', async () => {
  const ballot = (n: number) => ({ configurationId: 1, n, priority: 0, pid: 1 });
  const rounds = (n: number) =>
    (['setPromise', 'setAcceptedRound'] as const).map((kind) => ({ kind, ballot: ballot(n) }));
  await writeNodeData(join(root, 'node3'), ({ write }) =>
    write(...rounds(3), append(0, countingEntries(3))),
  );
  await writeNodeData(join(root, 'node5'), ({ write }) =>
    write(...rounds(2), append(0, countingEntries(9)), decide(9)),
  );
  expect((await nodeSource(root)).path).toBe(join(root, 'node5'));
});

it('rejects a path that is not the data of a cluster or a node', async () => {
  await writeNodeData(path, ({ write }) => write(append(0, countingEntries(2))));
  for (const wrong of [join(root, 'none'), join(path, 'log')]) {
    await expect(nodeSource(wrong)).rejects.toMatchObject({
      code: 'OMNIKV_DATA_MISSING',
      suggestions: [expect.stringContaining('data/node1')],
    });
  }
  await expect(nodeSource(join(path, 'IDENTITY'))).rejects.toThrow(
    'is a file, not a data directory',
  );
});
