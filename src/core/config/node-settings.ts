/** Lists every setting of a node under the key and table of its file, with the defaults filled in. */

import { formatEndpoint, tcpEndpoint } from '../base/endpoint.ts';
import { DEFAULT_KEEP_FOR_UNDO_MS, DEFAULT_KEPT_LOG_BYTES } from '../base/limits.ts';
import {
  NESTED_TABLES,
  PROTOCOL_FIELDS,
  tablesOf,
  tablesOfField,
} from '../log/config/config-fields.ts';
import type { OmniPaxosConfigOptions } from '../log/config/config-options.ts';
import { settingOf } from './feature-setting.ts';
import { loadNodeConfig, type LoadNodeConfigOptions, type NodeConfig } from './node-config.ts';
import { serverFields, settingsOfFeatures, type ServerOptions } from './server-settings.ts';
import { readTomlDocument } from '../base/settings/toml-document.ts';

export type SettingValue =
  | string
  | number
  | boolean
  | readonly (string | number)[]
  | Readonly<Record<string, string | number>>;

export interface Setting {
  /** '' is the top level. */
  readonly table: string;
  readonly key: string;
  /** Undefined if the file omits a setting that has no default. */
  readonly value: SettingValue | undefined;
}

type Option = keyof OmniPaxosConfigOptions | keyof ServerOptions | 'nodes';

/** The settings are ordered by table. Throws as `loadNodeConfig` does. */
export function listNodeSettings(options: LoadNodeConfigOptions): readonly Setting[] {
  const { fileSystem, layout, pid, features } = options;
  const config = loadNodeConfig(options);
  const values: Record<string, SettingValue | undefined> = valuesOf(config);
  for (const setting of settingsOfFeatures(features)) {
    values[setting.name] = settingOf(config, setting);
  }
  const { root } = readTomlDocument({ fileSystem, path: layout.nodeConfigFile(pid) });
  const style = NESTED_TABLES.some((table) => root.has(table)) ? 'nested' : 'flat';
  const fields = [...PROTOCOL_FIELDS, ...serverFields(features).fields];
  const settings = fields.flatMap((field) => {
    // A key that has two places is shown where the file has it, or else where `init` writes it.
    const table = root.has(field.key) ? '' : tablesOfField(field, style).at(-1);
    if (table === undefined) return [];
    return { table, key: field.key, value: values[field.option] };
  });
  return ['', ...tablesOf(fields, style)].flatMap((table) =>
    settings.filter((setting) => setting.table === table),
  );
}

function valuesOf(config: NodeConfig): Record<Option, SettingValue | undefined> {
  const { omniPaxos, network, http } = config;
  const { pid, flexibleQuorum: quorum } = omniPaxos;
  return {
    configurationId: omniPaxos.configurationId,
    pid,
    peers: omniPaxos.peers,
    nodes: omniPaxos.membership.members,
    loggerFilePath: omniPaxos.loggerFilePath ?? `logs/node${pid}.log`,
    flexibleQuorum: quorum && {
      read_quorum_size: quorum.readQuorumSize,
      write_quorum_size: quorum.writeQuorumSize,
    },
    electionTickTimeout: omniPaxos.electionTickTimeout,
    resendMessageTickTimeout: omniPaxos.resendMessageTickTimeout,
    flushBatchTickTimeout: omniPaxos.flushBatchTickTimeout,
    leaderPriority: omniPaxos.leaderPriority,
    batchSize: omniPaxos.batchSize,
    bufferSize: omniPaxos.bufferSize,
    tickMs: config.tickMs,
    countDowntime: config.countsDowntime ?? true,
    segmentBytes: config.segmentBytes,
    sync: config.sync,
    allowNetworkDisk: config.isNetworkDiskAllowed,
    keepForArchiveBytes: config.keptLogBytes ?? DEFAULT_KEPT_LOG_BYTES,
    keepForUndoMs: config.keepForUndoMs ?? DEFAULT_KEEP_FOR_UNDO_MS,
    keepForUndoBytes: config.keepForUndoBytes,
    listen: network && formatEndpoint(network.listen),
    advertise: network && formatEndpoint(network.advertise),
    zone: config.zone,
    httpListen: http && formatEndpoint(tcpEndpoint(http.host, http.port)),
  };
}
