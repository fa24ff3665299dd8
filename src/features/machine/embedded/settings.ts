/** Checks the options of `replicate`, before anything is created. */

import { createHash } from 'node:crypto';
import { resolve } from 'node:path';

import { isObject } from '../../../core/base/json.ts';
import { readCredentials, unusable } from '../../hosts/certificates/credentials.ts';
import { checkArgument, nameOf } from '../../../core/client/kv/call-check.ts';
import { wrongCall } from '../../../core/client/kv/program-error.ts';
import {
  formatEndpoint,
  isWildcard,
  parseTcpEndpoint,
  readTcpEndpoint,
  unixEndpoint,
  type Endpoint,
} from '../../../core/base/endpoint.ts';
import type { Credentials } from '../../../core/transport/credentials.ts';
import {
  DEFAULT_COMMAND_TIMEOUT_MS,
  DEFAULT_ELECTION_TICK_TIMEOUT,
  MAX_PID,
  TICK_MS,
} from '../../../core/base/limits.ts';
import type { Logger } from '../../../core/base/platform/ports/index.ts';
import { checkSocketPath } from '../../../core/transport/unix-address.ts';
import type { ReplicateOptions, StatusOptions } from './replicated-node.ts';

export interface EmbeddedSettings {
  readonly machineName: string;
  /** 32 hexadecimal digits: from the certificate, or else derived from the machine's name. */
  readonly clusterId: string;
  readonly directory: string;
  /** The absolute path of the backup or directory with which a new cluster starts. */
  readonly restoreFrom: string | undefined;
  readonly pid: number;
  /** Includes this node. */
  readonly endpoints: ReadonlyMap<number, Endpoint>;
  readonly listen: Endpoint;
  readonly credentials: Credentials | undefined;
  readonly electionTickTimeout: number;
  readonly countsDowntime: boolean;
  readonly deadlineMs: number;
  readonly logger: Logger;
  /** Reports a problem that the user must see even without a logger. */
  readonly alert: (event: string, message: string) => void;
}

/** What is needed to call the nodes of a cluster. */
export type Contact = Pick<EmbeddedSettings, 'clusterId' | 'endpoints' | 'credentials'>;

const OPTION_NAMES: readonly string[] = Object.keys({
  dir: 0,
  node: 0,
  peers: 0,
  credentials: 0,
  listen: 0,
  restoreFrom: 0,
  electionTimeoutMs: 0,
  countDowntime: 0,
  deadlineMs: 0,
  signal: 0,
  logger: 0,
} satisfies Record<keyof ReplicateOptions, 0>);

const MIN_ELECTION_TIMEOUT_MS = 100;
const MAX_ELECTION_TIMEOUT_MS = 60_000;
const ignore = (): void => undefined;

export function settingsOf(machineName: string, options: ReplicateOptions): EmbeddedSettings {
  checkShape(options);
  const { dir, node: pid, deadlineMs = DEFAULT_COMMAND_TIMEOUT_MS, logger } = options;
  const endpoints = endpointsOf(options);
  const own = endpoints.get(pid);
  if (own === undefined) throw wrongCall(`peers lacks the address of this node, ${pid}`);
  if (options.listen !== undefined && own.kind !== 'tcp') {
    throw wrongCall('listen is for TLS, and needs credentials');
  }
  const credentials = credentialsOf(options);
  return {
    machineName,
    clusterId: credentials?.identity.clusterId ?? clusterIdOf(machineName),
    directory: resolve(dir),
    restoreFrom: options.restoreFrom === undefined ? undefined : resolve(options.restoreFrom),
    countsDowntime: options.countDowntime ?? true,
    pid,
    endpoints,
    listen: options.listen === undefined ? own : parseTcpEndpoint(options.listen),
    credentials,
    electionTickTimeout: electionTicksOf(options),
    deadlineMs,
    logger: logger ?? { info: ignore, warn: ignore, error: ignore },
    alert: (event, message) => {
      if (logger === undefined) process.emitWarning(message, 'OmnikvWarning');
      else logger.warn(event, { message });
    },
  };
}

/** Checks the options of `statusOf`. */
export function contactOf(machineName: string, options: StatusOptions): Contact {
  if (!isObject(options)) throw wrongCall('statusOf needs the option peers');
  checkOptionalOptions('statusOf', options);
  const credentials =
    options.credentials === undefined ? undefined : readCredentials(options.credentials);
  const clusterId = credentials?.identity.clusterId ?? clusterIdOf(machineName);
  return { clusterId, endpoints: endpointsOf(options), credentials };
}

export function isNodeId(id: unknown): id is number {
  return typeof id === 'number' && Number.isInteger(id) && id >= 1 && id <= MAX_PID;
}

function checkShape(options: ReplicateOptions): void {
  if (!isObject(options)) throw wrongCall('replicate needs the options dir, node and peers');
  checkOptionalOptions('replicate', options);
  checkArgument('dir', options.dir);
  if (!isNodeId(options.node)) {
    throw wrongCall(`node is an integer from 1 to ${MAX_PID}, not ${nameOf(options.node)}`);
  }
}

function checkOptionalOptions(call: string, options: StatusOptions): void {
  const unknown = Object.keys(options).find((name) => !OPTION_NAMES.includes(name));
  if (unknown !== undefined)
    throw wrongCall(
      `${call} has no option ${nameOf(unknown)}: it takes ${OPTION_NAMES.join(', ')}`,
    );
  for (const name of ['deadlineMs', 'signal'] as const) {
    if (options[name] !== undefined) checkArgument(name, options[name]);
  }
  for (const name of ['credentials', 'listen', 'restoreFrom'] as const) {
    const value: unknown = options[name];
    if (value === undefined || typeof value === 'string') continue;
    throw wrongCall(`${name} is a string, not ${nameOf(value)}`);
  }
  if (options.restoreFrom === '') throw wrongCall('restoreFrom is a path, not ""');
  const { logger, countDowntime = true } = options;
  if (typeof countDowntime !== 'boolean') {
    throw wrongCall(`countDowntime is true or false, not ${nameOf(countDowntime)}`);
  }
  const canLog = (level: keyof Logger): boolean => typeof logger?.[level] === 'function';
  if (logger !== undefined && !(canLog('info') && canLog('warn') && canLog('error'))) {
    throw wrongCall('logger needs the methods info, warn and error');
  }
}

function endpointsOf({ peers, credentials }: StatusOptions): ReadonlyMap<number, Endpoint> {
  if (!isObject(peers) || Symbol.iterator in peers) {
    throw wrongCall("peers is an object of addresses by node id, such as { 1: 'run/1.sock' }");
  }
  const endpoints = new Map<number, Endpoint>();
  const owners = new Map<string, string>();
  for (const [id, address] of Object.entries<unknown>(peers)) {
    if (!isNodeId(Number(id)) || String(Number(id)) !== id) {
      throw wrongCall(`the keys of peers are integers from 1 to ${MAX_PID}, not ${nameOf(id)}`);
    }
    if (typeof address !== 'string' || address === '' || address.includes('\0')) {
      throw wrongCall(`the address of node ${id} is a string, not ${nameOf(address)}`);
    }
    const endpoint = credentials === undefined ? socketAt(address) : portAt(address);
    const owner = owners.get(formatEndpoint(endpoint));
    if (owner !== undefined) throw wrongCall(`nodes ${owner} and ${id} have the same address`);
    owners.set(formatEndpoint(endpoint), id);
    endpoints.set(Number(id), endpoint);
  }
  return endpoints;
}

function socketAt(address: string): Endpoint {
  if (/:[0-9]+$/.test(address) && typeof readTcpEndpoint(address) !== 'string') {
    throw wrongCall(
      `${nameOf(address)} is a TCP address, and TCP always uses TLS: pass credentials, which issueCredentials() creates`,
    );
  }
  const path = resolve(address);
  checkSocketPath(path);
  return unixEndpoint(path);
}

function portAt(address: string): Endpoint {
  const endpoint = parseTcpEndpoint(address);
  if (!isWildcard(endpoint)) return endpoint;
  throw wrongCall(`other nodes cannot dial ${nameOf(address)}: pass it as listen instead`);
}

function credentialsOf({ credentials: path, node }: ReplicateOptions): Credentials | undefined {
  if (path === undefined) return undefined;
  const credentials = readCredentials(path);
  const { identity } = credentials;
  if (identity.role === 'node' && identity.pid === node) return credentials;
  throw unusable(path, `it is not the certificate of node ${node}`);
}

function electionTicksOf({ electionTimeoutMs: timeoutMs }: ReplicateOptions): number {
  if (timeoutMs === undefined) return DEFAULT_ELECTION_TICK_TIMEOUT;
  const isInRange = timeoutMs >= MIN_ELECTION_TIMEOUT_MS && timeoutMs <= MAX_ELECTION_TIMEOUT_MS;
  if (typeof timeoutMs === 'number' && isInRange) return Math.round(timeoutMs / TICK_MS);
  const range = `from ${MIN_ELECTION_TIMEOUT_MS} to ${MAX_ELECTION_TIMEOUT_MS}`;
  throw wrongCall(`electionTimeoutMs is a number ${range}, not ${nameOf(timeoutMs)}`);
}

/** The id is stored in the data, so this derivation must never change. */
function clusterIdOf(machineName: string): string {
  return createHash('sha256').update(`omnikv machine ${machineName}`).digest('hex').slice(0, 32);
}
