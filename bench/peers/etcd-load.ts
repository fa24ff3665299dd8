/**
 * Starts the Go program in bench/peers/etcd/, which drives etcd with etcd's own client. A client in
 * Node would need more CPU time than the servers, and the comparison would measure that client.
 */

import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

import { startLineProcess, type LineProcess } from '../harness/line-process.ts';

/** `npm run bench:peers` builds both programs, in the version that go.mod names. */
const BIN = new URL('etcd/bin/', import.meta.url);
export const ETCD_SERVER = fileURLToPath(new URL('etcd', BIN));
const ETCD_LOAD = fileURLToPath(new URL('etcd-load', BIN));

/** On two cores, 1 and 4 connections are equally fast, and 16 or 64 are slower. */
const CONNECTIONS = Number(process.env.BENCH_ETCD_CONNECTIONS ?? 1);

type Command = 'load' | 'calls' | 'transactions' | 'locks' | 'watches' | 'sick';

export function missingEtcd(): string | undefined {
  if ([ETCD_SERVER, ETCD_LOAD].every((path) => existsSync(path))) return undefined;
  return 'etcd and its client are not built: install Go, and run npm run bench:peers';
}

/** `address` is a member's URL, or for mutual TLS a JSON object with `url`, `certificate` and `key`. */
export function startEtcdLoad(
  command: Command,
  address: string,
  options: object,
  signal?: AbortSignal,
): LineProcess {
  const target = address.startsWith('{') ? (JSON.parse(address) as object) : { url: address };
  const json = JSON.stringify({ ...options, ...target, connections: CONNECTIONS });
  return startLineProcess(`etcd-load ${command}`, [ETCD_LOAD, command, json], signal);
}
