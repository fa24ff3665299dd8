/**
 * Makes or loads one snapshot, and prints its longest turn in milliseconds: the state of a node, without the node, so
 * that other processes count little. The table of one-shots is full.
 *
 * node snapshot-turns-process.js make|load FILE KEYS text|u64
 */

import { openSync, readFileSync, writeSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { KvStateMachine } from '../src/core/kv/kv-state-machine.js';
import type { Value } from '../src/core/kv/model/value.js';
import { nodeClock } from '../src/core/platform/node/node-clock.js';
import { nodeScheduler } from '../src/core/platform/node/node-scheduler.js';
import { DEFAULT_TABLE_LIMITS } from '../src/core/replica/requests/proposer.js';
import { SnapshotLoader } from '../src/core/replica/snapshot/snapshot-loader.js';
import type { SnapshotReader } from '../src/core/storage/snapshot/snapshot-store.js';
import { SnapshotEncoder } from '../src/core/wire/snapshot-codec.js';
import { keyName } from './keys.js';

const TEXT =
  'a value of some hundred bytes, as many programs store them: a name, a place, a date, and a note. ';

const [verb, path = '', keys, kind] = process.argv.slice(2);
const clusterId = '0'.repeat(32);
const snapshotIdx = Number(keys) + 1;
const stateMachine = new KvStateMachine();
let longestMs = 0;

function timed<Result>(turn: () => Result): Result {
  const startedMs = nodeClock.nowMs();
  const result = turn();
  longestMs = Math.max(longestMs, nodeClock.nowMs() - startedMs);
  return result;
}

function fill(): void {
  stateMachine.apply(0, { kind: 'configure', ...DEFAULT_TABLE_LIMITS });
  for (let i = 1; i < snapshotIdx; i++) {
    const nonce = new Uint8Array(16);
    new DataView(nonce.buffer).setUint32(0, i);
    const value: Value =
      kind === 'text' ? { kind, value: TEXT + String(i) } : { kind: 'u64', value: BigInt(i) };
    const operation = { kind: 'put', key: keyName(i), value, condition: undefined } as const;
    stateMachine.apply(i, { kind: 'oneShot', nonce, floorIdx: i, operation });
  }
}

async function make(): Promise<void> {
  fill();
  const file = openSync(path, 'w');
  const frozen = timed(() => stateMachine.freeze());
  const encoder = new SnapshotEncoder(snapshotIdx);
  const nextChunk = (): Uint8Array | undefined => {
    const part = frozen.next();
    if (part === undefined) return undefined;
    return encoder.encode(part.kind === 'head' ? { ...part, clusterId, loggedBytes: 1 } : part);
  };
  for (let chunk = timed(nextChunk); chunk !== undefined; chunk = timed(nextChunk)) {
    writeSync(file, chunk);
    await nextTurn();
  }
  writeSync(file, encoder.end());
}

async function load(): Promise<void> {
  const file = new Uint8Array(readFileSync(path));
  const defer = (task: () => void): void => nodeScheduler.defer(() => timed(task));
  const reader: SnapshotReader = {
    sizeBytes: file.length,
    read: (at, length, done) => defer(() => done(undefined, file.subarray(at, at + length))),
    close: () => undefined,
  };
  const ports = { clock: nodeClock, scheduler: { ...nodeScheduler, defer } };
  const options = { store: { open: () => reader }, ports, stateMachine, clusterId, snapshotIdx };
  await new Promise((done, onFailure) => new SnapshotLoader({ ...options, done, onFailure }));
}

await (verb === 'make' ? make() : load());
process.stdout.write(String(longestMs));
