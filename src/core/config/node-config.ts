/**
 * Loads `config/nodeN.toml`, which holds a node's protocol options and server settings.
 *
 * An error about a setting names the file, the line, the key and the allowed values. This module
 * imports the TOML parser and zod, so commands such as put and get must not load it.
 */

import { crc32 } from 'node:zlib';

import { advice, replaceNodes } from '../base/advice/index.ts';
import { DEFAULT_SEGMENT_BYTES, TICK_MS } from '../base/limits.ts';
import type { FileSystem } from '../base/platform/ports/index.ts';
import type { ClusterLayout } from './cluster-layout.ts';
import { readConfigFile } from '../log/config/config-file.ts';
import { configError } from '../base/settings/config-problem.ts';
import type { FeatureWithSettings } from './feature-setting.ts';
import { parseHttpAddress, type HttpAddress } from './http-address.ts';
import { parseNetwork, type NetworkConfig } from './network-config.ts';
import { OmniPaxosConfig } from '../log/config/omnipaxos-config.ts';
import { findLoggerFile } from '../log/config/logger-file.ts';
import { priorityIn, type PlacementFlags } from './placement.ts';
import { serverFields, settingsOfFeatures, type ServerOptions } from './server-settings.ts';
import type { TomlDocument } from '../base/settings/toml-document.ts';

/** The object also has a field for each setting of a feature, which `settingOf` reads. */
export interface NodeConfig {
  readonly omniPaxos: OmniPaxosConfig;
  /** The duration of one protocol tick. */
  readonly tickMs: number;
  /** False if TTLs stand still while no leader serves. Undefined for the default, which is true. */
  readonly countsDowntime?: false | undefined;
  readonly segmentBytes: number;
  /** The most compacted log to keep for an archive. Undefined for the default. */
  readonly keptLogBytes?: number | undefined;
  /** How long to keep the state before a flush. Undefined for the default. */
  readonly keepForUndoMs?: number | undefined;
  /** The bound on the files for an undo, apart from each database's latest flush (Y51). */
  readonly keepForUndoBytes?: number | undefined;
  /** `never` skips fdatasync: a power cut can then lose acknowledged data. */
  readonly sync: 'always' | 'never';
  /**
   * Whether the data may be on a network disk. The user promises that no other machine opens it.
   */
  readonly isNetworkDiskAllowed: boolean;
  /** Undefined if the node accepts no TLS connections. */
  readonly network: NetworkConfig | undefined;
  /** The label of the node's data centre. Undefined if it has none. */
  readonly zone?: string | undefined;
  /** The zone that `--leader-zone` prefers for the leader. */
  readonly leaderZone?: string | undefined;
  /** Where the node serves metrics and health checks, if anywhere. */
  readonly http: HttpAddress | undefined;
  /** The absolute path of the node's log file (Z8). */
  readonly loggerFile: string;
  /**
   * A checksum of the effective settings except `isNetworkDiskAllowed`, in hex. Comments in the
   * file do not affect it.
   */
  readonly digest: string;
}

export interface LoadNodeConfigOptions {
  readonly fileSystem: FileSystem;
  readonly layout: ClusterLayout;
  readonly pid: number;
  readonly features: readonly FeatureWithSettings[];
  /** Replaces the file's zone and priority, but does not affect the digest. */
  readonly placement?: PlacementFlags | undefined;
}

/** Throws `OMNIKV_INVALID_CONFIG`, or `OMNIKV_IO` if the file cannot be read. */
export function loadNodeConfig(options: LoadNodeConfigOptions): NodeConfig {
  const { fileSystem, layout, pid, features, placement = {} } = options;
  const name = `config/node${pid}.toml`;
  const ifMissing = advice`Restore the file. If it is lost, start only the other nodes, and replace this one: ${replaceNodes(pid)}.`;
  const path = layout.nodeConfigFile(pid);
  const file = readConfigFile({ fileSystem, path, name, ifMissing }, serverFields(features));
  const server: ServerOptions = file.server;
  const omniPaxos = new OmniPaxosConfig(file.options);
  if (omniPaxos.pid !== pid) throwPidMismatch(file.document, pid, omniPaxos.pid);
  const { listen, advertise, httpListen } = server;
  const featureValues = settingsOfFeatures(features).map(({ name, defaultValue }) => {
    // A switch that is set to its default counts as absent, as `count_downtime` does.
    const isUnset = typeof defaultValue === 'boolean' && file.server[name] === defaultValue;
    return [name, isUnset ? undefined : file.server[name]] as const;
  });
  // The digest depends on the order of these fields.
  const settings = {
    tickMs: server.tickMs ?? TICK_MS,
    segmentBytes: server.segmentBytes ?? DEFAULT_SEGMENT_BYTES,
    sync: server.sync ?? 'always',
    network: listen === undefined ? undefined : parseNetwork(listen, advertise),
    http: httpListen === undefined ? undefined : parseHttpAddress(httpListen),
    ...Object.fromEntries(featureValues),
    keptLogBytes: server.keepForArchiveBytes,
    keepForUndoMs: server.keepForUndoMs,
    keepForUndoBytes: server.keepForUndoBytes,
    // An absent value leaves the digest as earlier releases compute it.
    countsDowntime: server.countDowntime === false ? false : undefined,
    zone: server.zone === '' ? undefined : server.zone,
  } as const;
  const loggerFilePath = omniPaxos.loggerFilePath ?? `logs/node${pid}.log`;
  const zone = placement.zone ?? settings.zone;
  const leaderPriority = priorityIn(zone, placement) ?? omniPaxos.leaderPriority;
  return {
    omniPaxos: new OmniPaxosConfig({ ...file.options, leaderPriority }),
    ...settings,
    zone,
    leaderZone: placement.leaderZone,
    // This setting is not part of the digest, because it does not affect a running node.
    isNetworkDiskAllowed: server.allowNetworkDisk ?? false,
    loggerFile: findLoggerFile(loggerFilePath, { ...options, directory: layout.directory }),
    digest: digestOf(omniPaxos, { ...settings, loggerFilePath }),
  };
}

/** Commands find a node by the name of its file, so the `pid` in the file must match the name. */
function throwPidMismatch(document: TomlDocument, pid: number, written: number): never {
  const path = document.root.has('pid') ? ['pid'] : ['server_config', 'pid'];
  const message = `pid is ${written}, but this file belongs to node ${pid}; allowed: ${pid}`;
  const place = document.placeOf(path);
  throw configError([{ place, message }], [`Set pid = ${pid} in ${place}.`]);
}

/**
 * Returns a CRC-32 as eight hex digits, which is enough to detect edits. Neither the order of the
 * peers nor an explicitly written default changes it.
 */
function digestOf(omniPaxos: OmniPaxosConfig, settings: object): string {
  const peers = omniPaxos.peers.toSorted((a, b) => a - b);
  const canonical = JSON.stringify([Object.assign({}, omniPaxos, { peers }), settings]);
  return crc32(canonical).toString(16).padStart(8, '0');
}
