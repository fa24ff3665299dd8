/**
 * Renders the configuration files of a new cluster, node or guest directory, by replacing each
 * `{{name}}` in `templates/`.
 *
 * A TOML library would lose the comments. A placeholder without a value fails an assertion, so it
 * never leaves a gap in a user's file.
 */

import { assert } from '../base/assert.ts';
import { formatEndpoint, tcpEndpoint } from '../base/endpoint.ts';
import {
  DEFAULT_BATCH_SIZE,
  DEFAULT_BUFFER_SIZE,
  DEFAULT_ELECTION_TICK_TIMEOUT,
  DEFAULT_FLUSH_BATCH_TICK_TIMEOUT,
  DEFAULT_KEEP_FOR_UNDO_MS,
  DEFAULT_KEPT_LOG_BYTES,
  DEFAULT_RESEND_MESSAGE_TICK_TIMEOUT,
  DEFAULT_SEGMENT_BYTES,
  MAX_SEGMENT_BYTES,
  MIN_SEGMENT_BYTES,
  TICK_MS,
} from '../base/limits.ts';
import { packagePath } from '../base/package-path.ts';
import type { FileSystem } from '../base/platform/ports/index.ts';
import { givenValueOf, type FeatureWithSettings } from './feature-setting.ts';
import type { NetworkConfig } from './network-config.ts';
import type { NodeConfig } from './node-config.ts';
import type { Placement } from './placement.ts';

const PLACEHOLDER = /\{\{([a-z_]+)\}\}/g;

export interface RenderNodeFileOptions {
  readonly fileSystem: FileSystem;
  readonly features: readonly FeatureWithSettings[];
  readonly pid: number;
  /** The ids of all nodes, including this one. */
  readonly pids: readonly number[];
  /** The storage settings that differ from the defaults. */
  readonly storage?: StorageSettings | undefined;
  /** Another node of the cluster, whose timing, batch, storage and feature settings are copied. */
  readonly like?: NodeConfig | undefined;
  /** The timeouts of the other nodes, if none of them is on this host. */
  readonly timing?: Timing | undefined;
  /** Without this, the node opens no port. */
  readonly network?: NetworkConfig | undefined;
  readonly placement?: Placement | undefined;
  readonly http?: NodeConfig['http'];
}

export type Timing = Pick<NodeConfig, 'tickMs'> &
  Pick<
    NodeConfig['omniPaxos'],
    'electionTickTimeout' | 'resendMessageTickTimeout' | 'flushBatchTickTimeout'
  >;

export interface StorageSettings {
  readonly sync?: 'always' | 'never';
  readonly segmentBytes?: number;
  readonly keepForUndoBytes?: number;
}

export function renderNodeFile(options: RenderNodeFileOptions): string {
  const sections = renderCoreSettings(options)
    .trimEnd()
    .split(/\n\n(?=\[)/);
  const indexOf = (table: string) => sections.findIndex((text) => text.startsWith(`[${table}]`));
  // A feature's setting goes to the end of its table, and a new table before [network].
  for (const setting of options.features.flatMap(({ settings = [] }) => settings)) {
    const { table, key, comment, defaultValue } = setting;
    const value = options.like && givenValueOf(options.like, setting);
    const line = `${key} = ${JSON.stringify(value ?? defaultValue)}`;
    const lines = [
      ...comment.map((text) => `# ${text}`),
      value === undefined ? `# ${line}` : line,
    ].join('\n');
    const at = indexOf(table);
    if (at === -1) sections.splice(indexOf('network'), 0, `[${table}]\n${lines}`);
    else sections[at] = `${sections[at]!}\n\n${lines}`;
  }
  return `${sections.join('\n\n')}\n`;
}

function renderCoreSettings(options: RenderNodeFileOptions): string {
  const { sync, segmentBytes, keepForUndoBytes } = options.storage ?? {};
  const { zone, leaderPriority } = options.placement ?? {};
  const settings: Readonly<Record<string, string | undefined>> = {
    zone: zone === undefined ? undefined : `"${zone}"`,
    leader_priority: leaderPriority?.toString(),
    segment_bytes: segmentBytes === undefined ? undefined : String(segmentBytes),
    keep_for_undo_bytes: keepForUndoBytes?.toString(),
    sync: sync === undefined ? undefined : `"${sync}"`,
    ...(options.like && settingsOf(options.like)),
    ...(options.timing && timingSettings(options.timing)),
    ...(options.network && networkSettings(options.network)),
  };
  const rendered = Object.entries(settings).reduce((text, [key, value]) => {
    return value === undefined ? text : withSetting(text, key, value);
  }, renderDefaults(options));
  if (options.http === undefined) return rendered;
  // The section [network] has a setting of the same name.
  const at = rendered.indexOf('\n[http]');
  const listen = `"${formatEndpoint(tcpEndpoint(options.http.host, options.http.port))}"`;
  return rendered.slice(0, at) + withSetting(rendered.slice(at), 'listen', listen);
}

/**
 * Returns the timing, batch and storage settings that differ from the defaults. `leader_priority`,
 * `logger_file_path`, `flexible_quorum` and `buffer_size` are never copied.
 */
function settingsOf(config: NodeConfig) {
  const { omniPaxos, tickMs, segmentBytes, sync, isNetworkDiskAllowed } = config;
  const { electionTickTimeout, resendMessageTickTimeout, flushBatchTickTimeout, batchSize } =
    omniPaxos;
  return {
    ...timingSettings({
      tickMs,
      electionTickTimeout,
      resendMessageTickTimeout,
      flushBatchTickTimeout,
    }),
    count_downtime: config.countsDowntime?.toString(),
    batch_size: changed(batchSize, DEFAULT_BATCH_SIZE),
    segment_bytes: changed(segmentBytes, DEFAULT_SEGMENT_BYTES),
    sync: sync === 'always' ? undefined : `"${sync}"`,
    allow_network_disk: isNetworkDiskAllowed ? 'true' : undefined,
    keep_for_archive_bytes: config.keptLogBytes?.toString(),
    keep_for_undo_ms: config.keepForUndoMs?.toString(),
    keep_for_undo_bytes: config.keepForUndoBytes?.toString(),
  };
}

function timingSettings(timing: Timing) {
  const { tickMs, electionTickTimeout, resendMessageTickTimeout, flushBatchTickTimeout } = timing;
  return {
    tick_ms: changed(tickMs, TICK_MS),
    election_tick_timeout: changed(electionTickTimeout, DEFAULT_ELECTION_TICK_TIMEOUT),
    resend_message_tick_timeout: changed(
      resendMessageTickTimeout,
      DEFAULT_RESEND_MESSAGE_TICK_TIMEOUT,
    ),
    flush_batch_tick_timeout: changed(flushBatchTickTimeout, DEFAULT_FLUSH_BATCH_TICK_TIMEOUT),
  };
}

function changed(value: number, usual: number): string | undefined {
  return value === usual ? undefined : String(value);
}

function networkSettings(network: NetworkConfig) {
  const listen = `"${formatEndpoint(network.listen)}"`;
  const advertise = `"${formatEndpoint(network.advertise)}"`;
  return { listen, advertise: advertise === listen ? undefined : advertise };
}

/**
 * Returns a node's file with other addresses, and with its comments and other settings unchanged.
 * Returns undefined if the file has no line `listen` under a line `[network]`.
 */
export function withNetwork(text: string, network: NetworkConfig): string | undefined {
  const [section] = /^[ \t]*\[network\].*(?:\r?\n(?![ \t]*\[).*)*/m.exec(text) ?? [];
  const listenLine = /^[ \t]*listen[ \t]*=.*/m;
  if (section === undefined || !listenLine.test(section)) return undefined;
  const lines = Object.entries(networkSettings(network)).flatMap(([key, value]) => {
    return value === undefined ? [] : [`${key} = ${value}`];
  });
  const edited = section
    .replace(/\r?\n[ \t]*advertise[ \t]*=.*/, '')
    .replace(listenLine, lines.join('\n'));
  return text.replace(section, () => edited);
}

function renderDefaults(options: RenderNodeFileOptions): string {
  const { pid, pids } = options;
  const peers = pids.filter((other) => other !== pid);
  return render(readTemplate(options.fileSystem, 'node.toml'), {
    pid: String(pid),
    peers: `[${peers.join(', ')}]`,
    tick_ms: String(TICK_MS),
    election_tick_timeout: String(DEFAULT_ELECTION_TICK_TIMEOUT),
    resend_message_tick_timeout: String(DEFAULT_RESEND_MESSAGE_TICK_TIMEOUT),
    flush_batch_tick_timeout: String(DEFAULT_FLUSH_BATCH_TICK_TIMEOUT),
    batch_size: String(DEFAULT_BATCH_SIZE),
    buffer_size: String(DEFAULT_BUFFER_SIZE),
    majority: String(Math.floor(pids.length / 2) + 1),
    segment_bytes: String(DEFAULT_SEGMENT_BYTES),
    keep_for_archive_bytes: String(DEFAULT_KEPT_LOG_BYTES),
    keep_for_undo_ms: String(DEFAULT_KEEP_FOR_UNDO_MS),
    min_segment_bytes: String(MIN_SEGMENT_BYTES),
    max_segment_bytes: String(MAX_SEGMENT_BYTES),
  });
}

/** Replaces the commented-out default of `key` with an actual setting. */
function withSetting(text: string, key: string, value: string): string {
  const comment = new RegExp(`^# ${key} = .*$`, 'm');
  assert(comment.test(text), `the template shows no default of ${key}`);
  return text.replace(comment, `${key} = ${value}`);
}

export function renderClusterFile(options: {
  readonly fileSystem: FileSystem;
  readonly clusterId: string;
  readonly seeds?: readonly string[];
}): string {
  const { fileSystem, clusterId, seeds = [] } = options;
  const text = render(readTemplate(fileSystem, 'cluster.toml'), { cluster_id: clusterId });
  return seeds.length === 0 ? text : withSetting(text, 'seeds', `"${seeds.join(' ')}"`);
}

export function renderGuestFile(options: {
  readonly fileSystem: FileSystem;
  readonly clusterId: string;
  readonly seeds: readonly string[];
}): string {
  return render(readTemplate(options.fileSystem, 'guest.toml'), {
    cluster_id: options.clusterId,
    seeds: options.seeds.join(' '),
  });
}

export function readTemplate(fileSystem: FileSystem, name: string): string {
  return new TextDecoder().decode(fileSystem.readFile(packagePath(`templates/${name}`)));
}

function render(template: string, values: Readonly<Record<string, string>>): string {
  return template.replaceAll(PLACEHOLDER, (_match, name: string) => {
    const value = values[name];
    assert(value !== undefined, `the template asks for ${name}, which has no value`);
    return value;
  });
}
