/**
 * The table of configuration keys: their names, their TOML tables and their allowed values.
 *
 * Two layouts are supported, both from the Rust crate `omnipaxos`. In the flat layout of version
 * 0.1, all protocol keys are at the top level; the timing and protocol keys may instead be in
 * `[timing]` and `[protocol]`, as `init` writes them. The nested layout of version 0.2 uses
 * `[cluster_config]` and `[server_config]`. The server's own settings (`[storage]`, `[network]`,
 * `[http]` and `tick_ms`) work with both.
 */

import {
  MAX_PID,
  MAX_REDIS_WORK_LIMIT,
  REDIS_TRIAL_WORK,
  MAX_KEEP_FOR_UNDO_MS,
  MAX_SEGMENT_BYTES,
  MIN_SEGMENT_BYTES,
} from '../../base/limits.js';
import { ALLOWED_ZONE } from '../../base/zones.js';
import { ALLOWED_HTTP_ADDRESS } from './http-address.js';

export const NESTED_TABLES = ['cluster_config', 'server_config'] as const;

export type Layout = 'flat' | 'nested';

export interface ConfigField {
  readonly key: string;
  /** The option that the key sets: a field of `OmniPaxosConfigOptions` or `ServerOptions`. */
  readonly option: string;
  /** The tables that may contain the key in each layout. '' is the top level. */
  readonly flat: readonly string[];
  readonly nested: readonly string[];
  readonly allowed: string;
}

const WHOLE = 'a whole number';
export const ALLOWED_PID = `${WHOLE} from 1 to ${MAX_PID}`;
const ALLOWED_U32 = `${WHOLE} from 0 to ${MAX_PID}`;
const ALLOWED_TICKS = `${WHOLE} of ticks from 1 to ${MAX_PID}`;
const ALLOWED_WORK = `${WHOLE} from ${REDIS_TRIAL_WORK} to ${MAX_REDIS_WORK_LIMIT}`;
const ALLOWED_ADDRESS = '"HOST", "HOST:PORT" or "[IPV6]:PORT"';

function field(
  key: string,
  homes: Pick<ConfigField, 'flat' | 'nested'>,
  allowed: string,
): ConfigField {
  return { key, option: optionOf(key), ...homes, allowed };
}

function protocolField(key: string, table: string, allowed: string): ConfigField {
  return field(key, { flat: ['', table], nested: ['server_config'] }, allowed);
}

function serverField(key: string, table: string, allowed: string): ConfigField {
  return field(key, { flat: [table], nested: [table] }, allowed);
}

/** The settings of the server process, which the protocol does not use. */
export const SERVER_FIELDS: readonly ConfigField[] = [
  serverField('tick_ms', 'timing', `${WHOLE} of milliseconds from 1 to 60000`),
  serverField('count_downtime', 'timing', 'true or false'),
  serverField(
    'segment_bytes',
    'storage',
    `a multiple of 8 from ${MIN_SEGMENT_BYTES} to ${MAX_SEGMENT_BYTES}`,
  ),
  serverField('sync', 'storage', '"always" or "never"'),
  serverField('allow_network_disk', 'storage', 'true or false'),
  serverField('keep_for_archive_bytes', 'storage', `${WHOLE} of bytes from 0`),
  serverField('keep_for_undo_ms', 'storage', `${WHOLE} from 0 to ${MAX_KEEP_FOR_UNDO_MS}`),
  serverField('keep_for_undo_bytes', 'storage', `${WHOLE} of bytes from 0`),
  serverField('listen', 'network', ALLOWED_ADDRESS),
  serverField('advertise', 'network', ALLOWED_ADDRESS),
  serverField('zone', 'network', `${ALLOWED_ZONE}, or "" for none`),
  { ...serverField('listen', 'http', ALLOWED_HTTP_ADDRESS), option: 'httpListen' },
  { ...serverField('work_limit', 'redis', ALLOWED_WORK), option: 'redisWorkLimit' },
];

export const CONFIG_FIELDS: readonly ConfigField[] = [
  field('configuration_id', { flat: [''], nested: ['cluster_config'] }, ALLOWED_PID),
  field('pid', { flat: [''], nested: ['server_config'] }, ALLOWED_PID),
  field(
    'peers',
    { flat: [''], nested: [] },
    'a list of the other nodes, each once and without pid; [] for a single node',
  ),
  field(
    'nodes',
    { flat: [], nested: ['cluster_config'] },
    'a list of all nodes, each once, including pid',
  ),
  field(
    'logger_file_path',
    { flat: [''], nested: ['server_config'] },
    'a path in quotes, not empty',
  ),
  field(
    'flexible_quorum',
    { flat: ['', 'protocol'], nested: ['cluster_config'] },
    '{ read_quorum_size = R, write_quorum_size = W }, each 1 to N and R + W > N',
  ),
  protocolField('election_tick_timeout', 'timing', ALLOWED_TICKS),
  protocolField('resend_message_tick_timeout', 'timing', ALLOWED_TICKS),
  protocolField('flush_batch_tick_timeout', 'timing', ALLOWED_TICKS),
  protocolField('leader_priority', 'protocol', ALLOWED_U32),
  protocolField('batch_size', 'protocol', `${WHOLE} of entries from 1 to ${MAX_PID}`),
  protocolField('buffer_size', 'protocol', `${WHOLE} from 1 to ${MAX_PID}`),
  ...SERVER_FIELDS,
];

/** The keys inside `flexible_quorum`. */
export const QUORUM_KEYS = ['read_quorum_size', 'write_quorum_size'];

/** Converts a TOML key to its option name: `batch_size` becomes `batchSize`. */
export function optionOf(key: string): string {
  return key.replaceAll(/_(.)/g, (_match, letter: string) => letter.toUpperCase());
}

export function tablesOfField(field: ConfigField, layout: Layout): readonly string[] {
  return layout === 'flat' ? field.flat : field.nested;
}

/** Returns the keys that are allowed in a table of this layout. */
export function fieldsIn(table: string, layout: Layout): readonly ConfigField[] {
  return CONFIG_FIELDS.filter((field) => tablesOfField(field, layout).includes(table));
}

export function tablesOf(layout: Layout): readonly string[] {
  const tables = CONFIG_FIELDS.flatMap((field) => tablesOfField(field, layout));
  return [...new Set(tables)].filter((table) => table !== '');
}

export function fieldOfOption(option: string): ConfigField | undefined {
  return CONFIG_FIELDS.find((field) => field.option === option);
}
