/**
 * Validates the configuration file of each node in this directory: by itself, against the other
 * nodes' files, and against the node's data. Nodes on other hosts are not compared.
 *
 * Nodes that disagree on the members could elect no leader, or two. This check belongs to the CLI
 * because a node sees only its own file.
 */

import { advice, omnikv } from '../../base/advice/index.ts';
import { adviceOf, OmnikvError } from '../../base/errors.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import { differenceOf } from '../../base/membership.ts';
import type { Cluster } from './cluster-handle.ts';
import { configuredPorts, portConflict } from './node-ports.ts';
import { unreadableData } from './unreadable-data.ts';

export interface ConfigReport {
  readonly pid: number;
  readonly path: string;
  /** Undefined if the file is valid. */
  readonly error: OmnikvError | undefined;
}

export async function validateCluster(cluster: Cluster): Promise<readonly ConfigReport[]> {
  const { fileSystem, layout, pids } = cluster;
  const { loadNodeConfig } = await import('../../config/node-config.ts');
  const { readMembershipFile, membershipRefusal } = await import('../../log/storage/index.ts');
  const attempts = pids.map((pid) => attempt(() => loadNodeConfig({ ...cluster, pid })));
  const written = pids.map((pid) => {
    const stored = attempt(() => readMembershipFile(fileSystem, layout.nodeDataDirectory(pid)));
    // Another node's data is rejected later, when its IDENTITY file is checked on opening.
    return stored.result?.pid === pid ? stored : { error: stored.error };
  });
  const isJoined = (at: number): boolean => written[at]?.result?.isJoining === true;
  // Only its data says whether a node has joined. Once the cluster has run, a node without data is
  // therefore not compared, and a start reports the loss instead (P10).
  const hasRun = written.some(({ result }) => result !== undefined);
  const isLost = pids.map((pid) => hasRun && lacksData(cluster, pid));
  const founderMembership = written.find(
    ({ result }, at) => result !== undefined && !isJoined(at),
  )?.result;
  // Only the founding nodes' files must agree. A node that joined later learns the members from the
  // log, and its file lists only the nodes that it contacts first (M12).
  const founders = attempts.flatMap(({ result }, at) =>
    result === undefined || isJoined(at) || isLost[at] ? [] : [result],
  );
  const foundingPids = pids.filter((_, at) => !isJoined(at));
  return pids.map((pid, at) => {
    const path = layout.nodeConfigFile(pid);
    const { result: config, error } = attempts[at] ?? {};
    if (config === undefined) return { pid, path, error };
    if (isLost[at]) return { pid, path, error: written[at]?.error };
    const other = mostCommon(founders) ?? config;
    // After the first start, the log defines the members, and files may be added or removed.
    const stray = founderMembership === undefined ? strayFile(foundingPids, config) : undefined;
    const mismatch = isJoined(at) ? undefined : (stray ?? disagreement(config, other));
    const problem = mismatch ?? tickDifference(config, other);
    if (problem !== undefined) return { pid, path, error: refusal(pid, problem) };
    // A node that has not stored a membership yet must still match the other nodes' data (M12).
    const stored = written[at]?.result ?? founderMembership;
    const { membership } = config.omniPaxos;
    const holder = stored && { pid: stored.pid, membership, isJoining: true };
    return {
      pid,
      path,
      error: written[at]?.error ?? (holder && membershipRefusal(stored, holder)),
    };
  });
}

/**
 * Like `validateCluster`, but also reports ports that two nodes share. Those do not make a file
 * invalid for a start, because the first of the two nodes can run.
 */
export async function checkNodeFiles(cluster: Cluster): Promise<readonly ConfigReport[]> {
  const ports = await configuredPorts(cluster, cluster.pids);
  return (await validateCluster(cluster)).map((report) => {
    return { ...report, error: report.error ?? portConflict(cluster, report.pid, ports) };
  });
}

/** Throws one combined error if the file of any of these nodes is invalid. */
export async function requireValid(cluster: Cluster, pids: readonly number[]): Promise<void> {
  const reports = await validateCluster(cluster);
  const errors = reports.flatMap(({ pid, error }) => {
    return error === undefined || !pids.includes(pid) ? [] : [error];
  });
  if (errors.length > 0) throw combinedError(errors);
}

/** Joins the messages, and keeps the code and the advice of the first error. */
export function combinedError(errors: readonly OmnikvError[]): OmnikvError {
  const first = errors[0]!;
  const message = errors.map((error) => error.message).join('\n');
  return new OmnikvError(first.code, message, { suggestions: adviceOf(first), cause: first });
}

interface Attempt<Result> {
  readonly result?: Result;
  readonly error?: OmnikvError;
}

function attempt<Result>(action: () => Result): Attempt<Result> {
  try {
    return { result: action() };
  } catch (error) {
    if (error instanceof OmnikvError) return { error };
    throw error;
  }
}

function lacksData(cluster: Cluster, pid: number): boolean {
  if (unreadableData(cluster, pid) !== undefined) return false;
  return (
    cluster.fileSystem.status(`${cluster.layout.nodeDataDirectory(pid)}/IDENTITY`) === undefined
  );
}

/** Returns the configuration that most files share, so that errors blame the odd one out. */
function mostCommon(configs: readonly NodeConfig[]): NodeConfig | undefined {
  const texts = configs.map((config) =>
    JSON.stringify([config.omniPaxos.membership, config.tickMs]),
  );
  const counts = texts.map((text) => texts.filter((other) => other === text).length);
  return configs[counts.indexOf(Math.max(...counts))];
}

/** Describes how the membership in `config` differs from that in `other`, if it does. */
function disagreement(config: NodeConfig, other: NodeConfig): string | undefined {
  const difference = differenceOf(config.omniPaxos.membership, other.omniPaxos.membership);
  if (difference === undefined) return undefined;
  const { key, ours, theirs } = difference;
  return `${key} is ${ours}, but node ${other.omniPaxos.pid} has ${theirs}`;
}

function tickDifference(config: NodeConfig, other: NodeConfig): string | undefined {
  if (config.tickMs === other.tickMs) return undefined;
  return `tick_ms is ${config.tickMs}, but node ${other.omniPaxos.pid} has ${other.tickMs}`;
}

/** Before the first start, the members in a file must be exactly the nodes that have a file. */
function strayFile(pids: readonly number[], config: NodeConfig): string | undefined {
  const { members } = config.omniPaxos.membership;
  if (members.join() === pids.join()) return undefined;
  return `pid and peers name the nodes ${members.join(', ')}, but config/ holds files for ${pids.join(', ')}`;
}

function refusal(pid: number, problem: string): OmnikvError {
  return new OmnikvError('OMNIKV_INVALID_CONFIG', `config/node${pid}.toml: ${problem}`, {
    suggestions: [
      advice`Make the files of all nodes agree. To see their settings: ${omnikv`config`}`,
    ],
  });
}
