/** Each system's client runs in a process of its own, holds a lock, and writes at a fixed rate. */

import { fileURLToPath } from 'node:url';
import { startLineProcess, type LineProcess } from '../harness/line-process.ts';
import { interruption } from '../harness/script.ts';
import { startEtcdLoad } from '../peers/etcd-load.ts';
import type { RunningSystem } from '../systems/system.ts';

const CLIENT_PROCESS = fileURLToPath(new URL('./client-process.ts', import.meta.url));

/** The TTL is omnikv's default for locks. */
const CLIENT_SETTINGS = { intervalMs: 20, deadlineMs: 10_000, ttlMs: 10_000 };
export type ClientSettings = typeof CLIENT_SETTINGS;

/** A client prints `ready` when it holds the lock, and this report after its input has ended. */
export interface ClientReport {
  readonly writes: readonly Write[];
  readonly isLockKept: boolean;
}

/** The times are wall-clock times. */
export interface Write {
  readonly startedMs: number;
  /** Absent if the write was not acknowledged within its deadline. */
  readonly acknowledgedMs?: number;
}

export type StartClient = (running: RunningSystem, directory: string) => LineProcess;

export const startOmnikvClient: StartClient = (_, directory) => {
  const args = [CLIENT_PROCESS, directory, JSON.stringify(CLIENT_SETTINGS)];
  return startLineProcess("omnikv's client", [process.execPath, ...args], interruption);
};

export const startEtcdClient: StartClient = ({ address, nodes }) => {
  const members = nodes.map((node) => node.address);
  return startEtcdLoad('sick', address, { ...CLIENT_SETTINGS, members }, interruption);
};
