/**
 * The settings of the protocol: their keys, their TOML tables and their allowed values.
 *
 * Two layouts are supported, both from the Rust crate `omnipaxos`. In the flat layout of version
 * 0.1, all protocol keys are at the top level; the timing and protocol keys may instead be in
 * `[timing]` and `[protocol]`, as `init` writes them. The nested layout of version 0.2 uses
 * `[cluster_config]` and `[server_config]`.
 */

import * as z from 'zod/mini';

import { MAX_PID } from '../../base/limits.ts';
import { PATH, whole, type Settings } from '../../base/settings/setting.ts';
import type { OmniPaxosConfigOptions } from './config-options.ts';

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
  /** The option that the key sets, such as `batchSize`. */
  readonly option: string;
  readonly allowed: string;
}

const POSITIVE = whole(1, MAX_PID);
const TICKS = whole(1, MAX_PID, 'ticks');

function topKey(key: string, ...nested: readonly string[]): Placement {
  return { key, flat: [''], nested };
}

function protocolKey(table: string, key: string, nested = 'server_config'): Placement {
  return { key, flat: ['', table], nested: [nested] };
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

/** The nested layout has this key instead of `peers`, into which config-file.ts converts it. */
const NODES: ConfigField = {
  key: 'nodes',
  option: 'nodes',
  flat: [],
  nested: ['cluster_config'],
  allowed: 'a list of all nodes, each once, including pid',
};

export const PROTOCOL_FIELDS = fieldsOf(PROTOCOL_SETTINGS).flatMap((field) =>
  field.option === 'peers' ? [field, NODES] : field,
);

export function fieldsOf<Options>(settings: NodeSettings<Options>): readonly ConfigField[] {
  return Object.entries<Omit<ConfigField, 'option'>>(settings).map(([option, row]) => ({
    ...row,
    option,
  }));
}

/** The keys inside `flexible_quorum`. */
export const QUORUM_KEYS = ['read_quorum_size', 'write_quorum_size'];

/** Converts a TOML key to its option name: `batch_size` becomes `batchSize`. */
export function optionOf(key: string): string {
  return key.replaceAll(/_(.)/g, (_match, letter: string) => letter.toUpperCase());
}

export function tablesOfField(field: ConfigField, layout: Layout): readonly string[] {
  return layout === 'flat' ? field.flat : field.nested;
}

export function tablesOf(fields: readonly ConfigField[], layout: Layout): readonly string[] {
  const tables = fields.flatMap((field) => tablesOfField(field, layout));
  return [...new Set(tables)].filter((table) => table !== '');
}
