/**
 * `config/nodeN.toml`: all that a node of a cluster directory is told.
 *
 * The protocol's options and the server's tables in one file. Every error names file, line, key
 * and what is allowed. Loads the TOML parser and zod, which a put or a get must not pay for.
 */

import { join, resolve } from 'node:path';
import { crc32 } from 'node:zlib';

import { DEFAULT_SEGMENT_BYTES, TICK_MS } from '../limits.js';
import type { FileSystem } from '../platform/ports/index.js';
import type { ClusterLayout } from './cluster-layout.js';
import { readConfigFile } from './config-file.js';
import { configError } from './config-problem.js';
import { OmniPaxosConfig } from './omnipaxos-config.js';
import type { TomlDocument } from './toml-document.js';

export interface NodeConfig {
  readonly omniPaxos: OmniPaxosConfig;
  /** Real time of one protocol tick. */
  readonly tickMs: number;
  readonly segmentBytes: number;
  /** `never` skips fdatasync: a power cut then loses acknowledged data. */
  readonly sync: 'always' | 'never';
  /** The data may lie on the disk of another machine: nobody else opens it there. */
  readonly isNetworkDiskAllowed: boolean;
  /** Absolute (Z8). */
  readonly loggerFile: string;
  /** Hex. Equal exactly if two files tell a node the same; comments do not count. */
  readonly digest: string;
}

export interface LoadNodeConfigOptions {
  readonly fileSystem: FileSystem;
  readonly layout: ClusterLayout;
  readonly pid: number;
}

/** Throws `OMNIKV_INVALID_CONFIG`, or `OMNIKV_IO` if the file cannot be read. */
export function loadNodeConfig(options: LoadNodeConfigOptions): NodeConfig {
  const { fileSystem, layout, pid } = options;
  const name = `config/node${pid}.toml`;
  const ifMissing = `Put it back, or start the other nodes alone; then omnikv member replace ${pid} puts a new one in its place.`;
  const path = layout.nodeConfigFile(pid);
  const file = readConfigFile({ fileSystem, path, name, ifMissing });
  const omniPaxos = new OmniPaxosConfig(file.options);
  if (omniPaxos.pid !== pid) refuseOtherPid(file.document, pid, omniPaxos.pid);
  const settings = {
    tickMs: file.server.tickMs ?? TICK_MS,
    segmentBytes: file.server.segmentBytes ?? DEFAULT_SEGMENT_BYTES,
    sync: file.server.sync ?? 'always',
  } as const;
  const loggerFilePath = omniPaxos.loggerFilePath ?? `logs/node${pid}.log`;
  return {
    omniPaxos,
    ...settings,
    // Not in the digest: it says nothing to a node that runs.
    isNetworkDiskAllowed: file.server.allowNetworkDisk ?? false,
    loggerFile: findLoggerFile(loggerFilePath, options),
    digest: digestOf(omniPaxos, { ...settings, loggerFilePath }),
  };
}

/** A directory that exists, or a path that ends in `/`, gets `node<pid>.log` in it (Z8). */
function findLoggerFile(
  loggerFilePath: string,
  { fileSystem, layout, pid }: LoadNodeConfigOptions,
): string {
  const path = resolve(layout.directory, loggerFilePath);
  const isDirectory = loggerFilePath.endsWith('/') || fileSystem.status(path)?.kind === 'directory';
  return isDirectory ? join(path, `node${pid}.log`) : path;
}

/** The file's name is how every command finds the node: it must not lie. */
function refuseOtherPid(document: TomlDocument, pid: number, written: number): never {
  const path = document.root.has('pid') ? ['pid'] : ['server_config', 'pid'];
  const message = `pid is ${written}, but this file is that of node ${pid}; allowed: ${pid}`;
  const place = document.placeOf(path);
  throw configError([{ place, message }], [`Set pid = ${pid} in ${place}.`]);
}

/**
 * Eight hex digits, against accidents. A default that is written out makes no difference, and
 * neither does the order of peers.
 */
function digestOf(omniPaxos: OmniPaxosConfig, settings: object): string {
  const peers = [...omniPaxos.peers].sort((a, b) => a - b);
  const canonical = JSON.stringify([Object.assign({}, omniPaxos, { peers }), settings]);
  return crc32(canonical).toString(16).padStart(8, '0');
}
