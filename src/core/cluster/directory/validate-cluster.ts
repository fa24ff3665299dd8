/**
 * Every configuration file of a cluster: each by itself, all together, and each beside its data.
 *
 * Nodes that disagree on who is in the cluster would elect no leader, or two. Only the command line
 * sees all files at once.
 */

import { OmnikvError } from '../../errors.js';
import type { NodeConfig } from '../../config/node-config.js';
import { differenceOf } from '../../membership.js';
import type { Cluster } from './find-cluster.js';

export interface ConfigReport {
  readonly pid: number;
  readonly path: string;
  /** Undefined if the file is legal. */
  readonly error: OmnikvError | undefined;
}

export async function validateCluster(cluster: Cluster): Promise<readonly ConfigReport[]> {
  const { fileSystem, layout, pids } = cluster;
  const { loadNodeConfig } = await import('../../config/node-config.js');
  const { readMembershipFile, membershipRefusal } = await import('../../storage/index.js');
  const attempts = pids.map((pid) => attempt(() => loadNodeConfig({ fileSystem, layout, pid })));
  const written = pids.map((pid) => {
    const stored = attempt(() => readMembershipFile(fileSystem, layout.nodeDataDirectory(pid)));
    // Data of another node is refused by its IDENTITY, when it is opened.
    return stored.result?.pid === pid ? stored : { error: stored.error };
  });
  const isJoined = (at: number): boolean => written[at]?.result?.isJoining === true;
  const ofFounder = written.find(({ result }, at) => result !== undefined && !isJoined(at))?.result;
  // Who joined was told by the log who takes part, and asks only whom its file names (M12).
  const founders = attempts.flatMap(({ result }, at) =>
    result === undefined || isJoined(at) ? [] : [result],
  );
  const foundingPids = pids.filter((_, at) => !isJoined(at));
  return pids.map((pid, at) => {
    const path = layout.nodeConfigFile(pid);
    const { result: config, error } = attempts[at] ?? {};
    if (config === undefined) return { pid, path, error };
    const other = usual(founders) ?? config;
    // Later the log knows who takes part, and files come and go.
    const stray = ofFounder === undefined ? strayFile(foundingPids, config) : undefined;
    const misfit = isJoined(at) ? undefined : (stray ?? disagreement(config, other));
    const problem = misfit ?? tickDifference(config, other);
    if (problem !== undefined) return { pid, path, error: refusal(pid, problem) };
    // A node that has promised nothing yet must fit the others all the same (M12).
    const stored = written[at]?.result ?? ofFounder;
    const { membership } = config.omniPaxos;
    const holder = stored && { pid: stored.pid, membership, isJoining: true };
    return {
      pid,
      path,
      error: written[at]?.error ?? (holder && membershipRefusal(stored, holder)),
    };
  });
}

/** Throws the errors of these nodes as one, so that nothing is begun that cannot end well. */
export async function requireValid(cluster: Cluster, pids: readonly number[]): Promise<void> {
  const reports = await validateCluster(cluster);
  const errors = reports.flatMap(({ pid, error }) => {
    return error === undefined || !pids.includes(pid) ? [] : [error];
  });
  const [first] = errors;
  if (first === undefined) return;
  const message = errors.map((error) => error.message).join('\n');
  throw new OmnikvError(first.code, message, { suggestions: first.suggestions });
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

/** The file that most others agree with: the odd one out is the one to name. */
function usual(configs: readonly NodeConfig[]): NodeConfig | undefined {
  const texts = configs.map((config) =>
    JSON.stringify([config.omniPaxos.membership, config.tickMs]),
  );
  const counts = texts.map((text) => texts.filter((other) => other === text).length);
  return configs[counts.indexOf(Math.max(...counts))];
}

/** What a file says otherwise than the others. */
function disagreement(config: NodeConfig, other: NodeConfig): string | undefined {
  const difference = differenceOf(config.omniPaxos.membership, other.omniPaxos.membership);
  if (difference === undefined) return undefined;
  const { key, ours, theirs } = difference;
  return `${key} is ${ours}, that of node ${other.omniPaxos.pid} is ${theirs}`;
}

function tickDifference(config: NodeConfig, other: NodeConfig): string | undefined {
  if (config.tickMs === other.tickMs) return undefined;
  return `tick_ms is ${config.tickMs}, that of node ${other.omniPaxos.pid} is ${other.tickMs}`;
}

/** Before the first start, the files are all there is. */
function strayFile(pids: readonly number[], config: NodeConfig): string | undefined {
  const { members } = config.omniPaxos.membership;
  if (members.join() === pids.join()) return undefined;
  return `pid and peers name the nodes ${members.join(', ')}, but config/ holds files for ${pids.join(', ')}`;
}

function refusal(pid: number, problem: string): OmnikvError {
  return new OmnikvError('OMNIKV_INVALID_CONFIG', `config/node${pid}.toml: ${problem}`, {
    suggestions: ['Make the files of all nodes agree; omnikv config prints what they say.'],
  });
}
