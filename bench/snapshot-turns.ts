/**
 * How long the making and the loading of a snapshot hold up the event loop at a time: the state of a node, without the
 * node, so that other processes count little.
 *
 * node snapshot-turns.js KEYS, with the options that a node has: most of a long turn is garbage collection.
 */

import { KvStateMachine } from '#dist/core/kv/kv-state-machine.js';
import type { Value } from '#dist/core/kv/value.js';
import { decodeChunk, SnapshotEncoder } from '#dist/core/wire/snapshot-codec.js';
import { keyName } from './keys.js';
import { median } from './report.js';

const SNAPSHOTS = 9;
const TEXT =
  'a value of some hundred bytes, as many programs store them: a name, a place, a date, and a note. ';

export interface Turns {
  readonly makingMs: number;
  readonly loadingMs: number;
}

/** The worse of two states: texts have the most to encode in a chunk, numbers the most keys. */
function snapshotTurns(keys: number): Turns {
  const states = [textOf, numberOf].map((valueOf) => {
    const stateMachine = filled(keys, valueOf);
    return Array.from({ length: SNAPSHOTS }, () => longestTurns(stateMachine));
  });
  // The median of the snapshots: the first ones run code that is not compiled yet.
  const worstOf = (figure: keyof Turns): number =>
    Math.max(...states.map((snapshots) => median(snapshots.map((turns) => turns[figure]))));
  return { makingMs: worstOf('makingMs'), loadingMs: worstOf('loadingMs') };
}

const textOf = (i: number): Value => ({ kind: 'text', value: TEXT + String(i) });
const numberOf = (i: number): Value => ({ kind: 'u64', value: BigInt(i) });

function filled(keys: number, valueOf: (i: number) => Value): KvStateMachine {
  const stateMachine = new KvStateMachine();
  const limits = { sessionLimit: 1_000, oneShotLimit: 1_000 };
  stateMachine.apply(0, { kind: 'configure', ...limits });
  for (let i = 1; i <= keys; i++) {
    const nonce = new Uint8Array(16);
    new DataView(nonce.buffer).setUint32(0, i);
    const value = valueOf(i);
    const operation = { kind: 'put', key: keyName(i), value, condition: undefined } as const;
    stateMachine.apply(i, { kind: 'oneShot', nonce, floorIdx: i, operation });
  }
  return stateMachine;
}

function longestTurns(stateMachine: KvStateMachine): Turns {
  const frozen = stateMachine.freeze();
  const encoder = new SnapshotEncoder(frozen.snapshotIdx);
  const copy = new KvStateMachine();
  let [makingMs, loadingMs] = [0, 0];
  for (;;) {
    const startedMs = performance.now();
    const part = frozen.next();
    if (part === undefined) break;
    const chunk = encoder.encode(
      part.kind === 'head' ? { ...part, clusterId: '0'.repeat(32), loggedBytes: 1 } : part,
    );
    const madeMs = performance.now();
    const decoded = decodeChunk(chunk);
    if (!decoded.ok) throw new Error(decoded.error.reason);
    if (decoded.value.kind !== 'end') copy.load(decoded.value);
    makingMs = Math.max(makingMs, madeMs - startedMs);
    loadingMs = Math.max(loadingMs, performance.now() - madeMs);
  }
  stateMachine.thaw();
  return { makingMs, loadingMs };
}

process.stdout.write(JSON.stringify(snapshotTurns(Number(process.argv[2]))));
