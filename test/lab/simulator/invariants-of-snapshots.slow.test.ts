/** The invariants of snapshots (15, 16), and of a log whose prefix a snapshot has replaced. */

import { describe, expect, it } from 'vitest';

import { OmnikvError } from '../../../src/core/base/errors.ts';
import { KvStateMachine, type Command } from '../../../src/core/store/kv/index.ts';
import { INVARIANTS } from '../../../src/lab/simulator/invariants/invariant-violation.ts';
import { NodeShadow } from '../../../src/lab/simulator/invariants/node-shadow.ts';
import { SnapshotFold } from '../../../src/lab/simulator/invariants/snapshot-fold.ts';
import { encodeCommand } from '../../../src/core/store/kv/operations/command-codec.ts';
import { SnapshotEncoder } from '../../../src/core/store/wire/snapshot-codec.ts';
import {
  ballot,
  brokenBy,
  CONFIGURE,
  HandCluster,
  increment,
  REGISTER,
  stateOf,
} from './hand-node.ts';

const N1 = ballot(1, 1);
const LOG = [CONFIGURE, REGISTER, increment(1), increment(2)];
const ENTRIES = LOG.map(encodeCommand);
const S = 3;

function machineOf(commands: readonly Command[]): KvStateMachine {
  const machine = new KvStateMachine();
  commands.forEach((command, idx) => machine.apply(idx, command));
  return machine;
}

/** The snapshot file that a node writes for its state at S. */
function fileOf(commands: readonly Command[], snapshotIdx = S, moreBytes = 0): Uint8Array {
  const frozen = machineOf(commands).freeze();
  const encoder = new SnapshotEncoder(snapshotIdx);
  const chunks: Uint8Array[] = [];
  const loggedBytes = ENTRIES.slice(0, S).reduce((sum, { length }) => sum + length, moreBytes);
  for (let part = frozen.next(); part !== undefined; part = frozen.next()) {
    const head = { clusterId: '0123456789abcdef'.repeat(2), loggedBytes };
    chunks.push(encoder.encode(part.kind === 'head' ? { ...part, ...head } : part).slice());
  }
  return Uint8Array.from(Buffer.concat([...chunks, encoder.end()]));
}

describe(`15: ${INVARIANTS[15]}`, () => {
  const check = (file: Uint8Array, snapshotIdx = S): number | undefined =>
    brokenBy(() => new SnapshotFold(ENTRIES).checkFile(1, snapshotIdx, file));

  it('fires on a file with a different state, a partial one, or undecided entries', () => {
    const file = fileOf(LOG.slice(0, S));
    expect(check(file)).toBeUndefined();
    expect(check(fileOf(LOG))).toBe(15);
    expect(check(file.subarray(0, file.length - 8))).toBe(15);
    expect(check(file.map((byte, at) => (at === 40 ? byte ^ 1 : byte)))).toBe(15);
    expect(check(fileOf(LOG, 9), 9)).toBe(15);
  });

  it('fires on the right state in different bytes', () => {
    const fold = new SnapshotFold(ENTRIES);
    const [file, other] = [0, 1].map((moreBytes) => fileOf(LOG.slice(0, S), S, moreBytes));
    fold.checkFile(1, S, file!);
    expect(brokenBy(() => fold.checkFile(2, S, other!))).toBe(15);
  });

  it('fires on a loaded state that is wrong, or older than the previous one', () => {
    const cluster = new HandCluster().agree(N1, LOG).look();
    const node = cluster.node(1);
    const load = (commands: readonly Command[], snapshotIdx: number): number | undefined => {
      node.stateMachine = machineOf(commands);
      return brokenBy(() => cluster.invariants.onLoaded(node, snapshotIdx));
    };
    expect(load(LOG.slice(0, S), S)).toBeUndefined();
    cluster.apply(node, LOG.slice(S));
    expect(load(LOG.slice(0, S), S)).toBe(7);
    node.life += 1;
    expect(load(LOG, S)).toBe(15);
  });
});

describe(`16: ${INVARIANTS[16]}`, () => {
  it('fires on a disk that cannot be opened after a removal', () => {
    let isLost = false;
    const cluster = new HandCluster({
      openCopy: ({ shadow }) => {
        if (isLost) throw new OmnikvError('OMNIKV_CORRUPT_DATA', 'the log has no beginning');
        return { state: stateOf(shadow.durable), entries: [] };
      },
    });
    expect(brokenBy(() => cluster.invariants.onRemoved(cluster.node(1)))).toBeUndefined();
    isLost = true;
    expect(brokenBy(() => cluster.invariants.onRemoved(cluster.node(1)))).toBe(16);
  });
});

describe('a log whose prefix a snapshot has replaced', () => {
  const installed = { kind: 'setSnapshot', snapshotIdx: S, compactedIdx: S } as const;

  it('holds the decided entries below the snapshot, and the accepted ones after it (X4)', () => {
    const shadow = new NodeShadow(1, ENTRIES);
    const other = Uint8Array.of(1);
    const own = [other, other, other, other, other];
    shadow.submitted([{ kind: 'appendOnPrefix', fromIdx: 0, entries: own }, installed], 1);
    expect(shadow.visible.entries).toEqual([...ENTRIES.slice(0, S), other, other]);
    expect(shadow.visible.totalBytes).toBe(
      shadow.visible.entries.reduce((sum, { length }) => sum + length, 0),
    );
    shadow.toldDurable(1);
    const state = stateOf(shadow.durable);
    expect(shadow.lossIn(state, [other, other])).toBeUndefined();
    expect(shadow.lossIn({ ...state, acceptedIdx: S }, [])?.invariant).toBe(11);
    expect(shadow.lossIn({ ...state, snapshotIdx: 0 }, [other, other])?.invariant).toBe(11);
  });

  it('may continue only from the newest snapshot, and only from decided entries', () => {
    const write = (shadow: NodeShadow, snapshotIdx: number, position: number) =>
      brokenBy(() => shadow.submitted([{ ...installed, snapshotIdx }], position));
    expect(write(new NodeShadow(1, ENTRIES), 5, 1)).toBe(2);
    const shadow = new NodeShadow(1, ENTRIES);
    expect(write(shadow, S, 1)).toBeUndefined();
    expect(write(shadow, 2, 2)).toBe(2);
  });
});
