/**
 * The settings of a node: their keys, their TOML tables and their allowed values.
 *
 * Two layouts are supported, both from the Rust crate `omnipaxos`. In the flat layout of version
 * 0.1, all protocol keys are at the top level; the timing and protocol keys may instead be in
 * `[timing]` and `[protocol]`, as `init` writes them. The nested layout of version 0.2 uses
 * `[cluster_config]` and `[server_config]`. The server's own settings (`[storage]`, `[network]`,
 * `[http]` and `tick_ms`) work with both.
 */

import * as z from 'zod/mini';

import {
  MAX_PID,
  MAX_REDIS_WORK_LIMIT,
  REDIS_TRIAL_WORK,
  MAX_KEEP_FOR_UNDO_MS,
  MAX_SEGMENT_BYTES,
  MIN_SEGMENT_BYTES,
} from '../../base/limits.ts';
import { ALLOWED_ZONE, isZoneName } from '../../base/zones.ts';
import type { OmniPaxosConfigOptions, ServerOptions } from './config-options.ts';
import { ALLOWED_HTTP_ADDRESS, parseHttpAddress } from '../../config/http-address.ts';
import { PATH, SWITCH, textWhere, whole, type Settings } from '../../base/settings/setting.ts';

export const NESTED_TABLES = ['cluster_config', 'server_config'] as const;

export type Layout = 'flat' | 'nested';

interface Placement {
  readonly key: string;
  /** The tables that may contain the key in each layout. '' is the top level. */
  readonly flat: readonly string[];
  readonly nested: readonly string[];
  readonly isRequired?: true;
}

export type NodeSettings<Options> = Settings<Options, Placement>;

export interface ConfigField extends Placement {
  /** The option that the key sets: a field of `OmniPaxosConfigOptions` or `ServerOptions`. */
  readonly option: string;
  readonly allowed: string;
}

const POSITIVE = whole(1, MAX_PID);
const TICKS = whole(1, MAX_PID, 'ticks');
const BYTES = whole(0, undefined, 'bytes');
/** config-schema.ts checks `listen` and `advertise` together. */
const ADDRESS = textWhere('"HOST", "HOST:PORT" or "[IPV6]:PORT"');

function topKey(key: string, ...nested: readonly string[]): Placement {
  return { key, flat: [''], nested };
}

function protocolKey(table: string, key: string, nested = 'server_config'): Placement {
  return { key, flat: ['', table], nested: [nested] };
}

function serverKey(table: string, key: string): Placement {
  return { key, flat: [table], nested: [table] };
}

export const PROTOCOL_SETTINGS: NodeSettings<OmniPaxosConfigOptions> = {
  configurationId: {
    ...topKey('configuration_id', 'cluster_config'),
    ...POSITIVE,
    isRequired: true,
  },
  pid: { ...topKey('pid', 'server_config'), ...POSITIVE, isRequired: true },
  peers: {
    ...topKey('peers'),
    schema: z.array(POSITIVE.schema),
    allowed: 'a list of the other nodes, each once and without pid; [] for a single node',
    isRequired: true,
  },
  loggerFilePath: { ...topKey('logger_file_path', 'server_config'), ...PATH },
  flexibleQuorum: {
    ...protocolKey('protocol', 'flexible_quorum', 'cluster_config'),
    schema: z.strictObject({ readQuorumSize: POSITIVE.schema, writeQuorumSize: POSITIVE.schema }),
    allowed: '{ read_quorum_size = R, write_quorum_size = W }, each 1 to N and R + W > N',
  },
  electionTickTimeout: { ...protocolKey('timing', 'election_tick_timeout'), ...TICKS },
  resendMessageTickTimeout: { ...protocolKey('timing', 'resend_message_tick_timeout'), ...TICKS },
  flushBatchTickTimeout: { ...protocolKey('timing', 'flush_batch_tick_timeout'), ...TICKS },
  leaderPriority: { ...protocolKey('protocol', 'leader_priority'), ...whole(0, MAX_PID) },
  batchSize: { ...protocolKey('protocol', 'batch_size'), ...whole(1, MAX_PID, 'entries') },
  bufferSize: { ...protocolKey('protocol', 'buffer_size'), ...POSITIVE },
};

export const SERVER_SETTINGS: NodeSettings<ServerOptions> = {
  tickMs: { ...serverKey('timing', 'tick_ms'), ...whole(1, 60_000, 'milliseconds') },
  countDowntime: { ...serverKey('timing', 'count_downtime'), ...SWITCH },
  segmentBytes: {
    ...serverKey('storage', 'segment_bytes'),
    schema: z.int().check(z.gte(MIN_SEGMENT_BYTES), z.lte(MAX_SEGMENT_BYTES), z.multipleOf(8)),
    allowed: `a multiple of 8 from ${MIN_SEGMENT_BYTES} to ${MAX_SEGMENT_BYTES}`,
  },
  sync: {
    ...serverKey('storage', 'sync'),
    schema: z.enum(['always', 'never']),
    allowed: '"always" or "never"',
  },
  allowNetworkDisk: { ...serverKey('storage', 'allow_network_disk'), ...SWITCH },
  keepForArchiveBytes: { ...serverKey('storage', 'keep_for_archive_bytes'), ...BYTES },
  keepForUndoMs: { ...serverKey('storage', 'keep_for_undo_ms'), ...whole(0, MAX_KEEP_FOR_UNDO_MS) },
  keepForUndoBytes: { ...serverKey('storage', 'keep_for_undo_bytes'), ...BYTES },
  listen: { ...serverKey('network', 'listen'), ...ADDRESS },
  advertise: { ...serverKey('network', 'advertise'), ...ADDRESS },
  zone: {
    ...serverKey('network', 'zone'),
    ...textWhere(`${ALLOWED_ZONE}, or "" for none`, (text) => text === '' || isZoneName(text)),
  },
  httpListen: {
    ...serverKey('http', 'listen'),
    ...textWhere(ALLOWED_HTTP_ADDRESS, (text) => parseHttpAddress(text) !== undefined),
  },
  queueNames: { ...serverKey('http', 'queue_names'), ...SWITCH },
  redisWorkLimit: {
    ...serverKey('redis', 'work_limit'),
    ...whole(REDIS_TRIAL_WORK, MAX_REDIS_WORK_LIMIT),
  },
};

/** The nested layout has this key instead of `peers`, into which config-file.ts converts it. */
const NODES: ConfigField = {
  key: 'nodes',
  option: 'nodes',
  flat: [],
  nested: ['cluster_config'],
  allowed: 'a list of all nodes, each once, including pid',
};

export const CONFIG_FIELDS: readonly ConfigField[] = Object.entries({
  ...PROTOCOL_SETTINGS,
  ...SERVER_SETTINGS,
}).flatMap(([option, row]) => {
  const field: ConfigField = { ...row, option };
  return option === 'peers' ? [field, NODES] : field;
});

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
