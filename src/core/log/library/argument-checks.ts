/** Names the common mistakes of a JavaScript program, which the compiler would report in TypeScript. */

import { OmnikvError } from '../../base/errors.ts';
import { isObject } from '../../base/json.ts';
import { MAX_CLUSTER_NAME_BYTES } from '../../base/limits.ts';
import { nearest } from '../../base/text.ts';
import { rejectUnknownOptions } from '../../base/unknown-options.ts';
import { requireValidOptions } from '../config/omnipaxos-config.ts';
import { PROTOCOL_OPTIONS } from '../config/config-schema.ts';
import type { OmniPaxosConfigOptions } from '../config/config-options.ts';
import { isClusterName } from './named/control-messages.ts';
import type { ClusterOptions } from './named/named-server.ts';

const FLAGS = ['isJoining', 'trustsEmptyStorage', 'areMessagesChecked'];
const BUILD_OPTIONS = [
  ...FLAGS,
  'rescue',
  'clusterName',
  'snapshots',
  'logger',
  'isEqualEntry',
  'stopSigns',
];
const SNAPSHOT_OPTIONS = ['save', 'restore', 'appliedIdx', 'everyEntries'];

/** An option of the configuration would replace a field that has been validated. */
export function checkBuildOptions(options: object): void {
  rejectUnknownOptions('build', options, BUILD_OPTIONS);
}

/** Checks the options of the constructor, as `OmniPaxosConfig` and `build` together would. */
export function checkServerOptions(options: object): void {
  rejectUnknownOptions('OmniPaxos', options, [...PROTOCOL_OPTIONS, ...BUILD_OPTIONS]);
  const given = options as Readonly<Record<string, unknown>> | undefined;
  // The options may be getters of a class, so they are read by name.
  const fields = PROTOCOL_OPTIONS.flatMap((name) =>
    given?.[name] === undefined ? [] : [[name, given[name]]],
  );
  requireValidOptions(Object.fromEntries(fields) as OmniPaxosConfigOptions);
  // The string "false" from an environment variable must not pass for either value.
  const flag = FLAGS.find((name) => typeof (given?.[name] ?? false) !== 'boolean');
  if (flag !== undefined) throw mistake(`${flag} must be true or false`);
}

export function checkStorage(storage: unknown): void {
  if (hasMethod(storage, 'submit')) return;
  if (hasMethod(storage, 'then'))
    throw mistake('the storage is still a promise: await it before you build the server');
  if (isObject(storage) && hasMethod(storage.storage, 'submit'))
    throw mistake('openOrCreate returns { storage, origin }: pass only its storage');
  throw mistake('a server needs a storage, such as new MemoryStorage()');
}

export function checkLogger(logger: unknown): void {
  if (logger === undefined || ['info', 'warn', 'error'].every((name) => hasMethod(logger, name)))
    return;
  throw mistake('logger needs the methods info, warn and error');
}

export function checkAwaited(position: unknown): void {
  if (hasMethod(position, 'then'))
    throw mistake('the position is still a promise: write durable(await storage.flush())');
}

export function checkDecoded(message: unknown): void {
  if (typeof message === 'string')
    throw mistake('malformed message: it is still a string; parse it first');
  if (ArrayBuffer.isView(message))
    throw mistake('malformed message: it is still bytes; decode it first, as MessageReader does');
}

export function checkIndex(idx: number | undefined, name: string): void {
  if (idx === undefined || (Number.isSafeInteger(idx) && idx >= 0)) return;
  throw mistake(`${name} must be an integer of at least 0`);
}

/** Returns the validated options, or undefined if the server has no name. */
export function clusterOptionsOf(options: object): ClusterOptions | undefined {
  const { clusterName, snapshots } = options as Partial<ClusterOptions>;
  if (clusterName === undefined) {
    if (snapshots === undefined) return undefined;
    throw mistake('the option snapshots needs the option clusterName');
  }
  if (!isClusterName(clusterName))
    throw mistake(
      `clusterName must be a string of 1 to ${MAX_CLUSTER_NAME_BYTES} bytes, without control characters`,
    );
  if (snapshots === undefined) return { clusterName };
  if (!hasMethod(snapshots, 'save') || !hasMethod(snapshots, 'restore'))
    throw mistake('snapshots needs the functions save and restore');
  // Otherwise this mistake would show only at a restart or a transfer, long after the first start.
  if (isAsyncFunction(snapshots.restore)) throw mistake('snapshots.restore must be synchronous');
  // The object may be the program's own state machine, with fields such as `appliedIds`. So only a near
  // miss with the type of that option counts as a typo.
  const typos = Object.entries(snapshots).filter(([name, value]) => {
    const meant = nearest(name, ['appliedIdx', 'everyEntries']);
    return meant !== undefined && typeof value === (meant === 'appliedIdx' ? 'function' : 'number');
  });
  rejectUnknownOptions('snapshots', Object.fromEntries(typos), SNAPSHOT_OPTIONS);
  if (snapshots.appliedIdx !== undefined && !hasMethod(snapshots, 'appliedIdx'))
    throw mistake('snapshots.appliedIdx must be a function');
  const { everyEntries = 1 } = snapshots;
  if (everyEntries !== Infinity && (!Number.isSafeInteger(everyEntries) || everyEntries < 1))
    throw mistake('snapshots.everyEntries must be an integer of at least 1');
  return { clusterName, snapshots };
}

export function isAsyncFunction(value: unknown): boolean {
  return Object.prototype.toString.call(value) === '[object AsyncFunction]';
}

function hasMethod(value: unknown, name: string): boolean {
  return typeof (value as Record<string, unknown> | undefined)?.[name] === 'function';
}

export function mistake(message: string): OmnikvError {
  return new OmnikvError('OMNIKV_INVALID_INPUT', message);
}
