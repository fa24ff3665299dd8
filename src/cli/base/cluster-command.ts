/**
 * The base class and helpers of the commands that act on a cluster directory.
 *
 * The cluster module is loaded here and no earlier, so that help and usage errors stay fast.
 */

import { string } from '@oclif/core/args';
import { openCluster, type LocalCluster } from '../../core/cluster/index.js';
import { describeFailures, findDeadNodes, whoRuns } from '../../core/admin/index.js';
import { OmnikvError } from '../../core/errors.js';
import { BaseCommand } from './base-command.js';
import { describeTooFew } from '../../core/admin/diagnosis/describe-diagnosis.js';

/** The `--dir` flag as oclif parses it. */
export interface DirectoryFlags {
  readonly dir?: string | undefined;
}

interface NodesArgumentOptions {
  readonly isRequired: boolean;
  readonly meaning: string;
  /** Whether the help offers `down`. By default it does unless the argument is required. */
  readonly offersDown?: boolean;
  /** Whether the word `redis` names the Redis gateway. */
  readonly offersRedis?: boolean;
}

/** Defines the variadic argument NODES. */
export function nodesArgument(options: NodesArgumentOptions) {
  const { offersDown = !options.isRequired } = options;
  const words = ['all', 'leader', 'followers', 'random', 'minority'];
  const form = `2 or 1,3 or ${[...words, ...(offersDown ? ['down'] : [])].join(', ')}`;
  const redis = options.offersRedis === true ? '; redis is the Redis gateway' : '';
  const description = `${options.meaning}: ${form}${redis}`;
  return string({ description, required: options.isRequired, multiple: true, ignoreStdin: true });
}

export abstract class ClusterCommand extends BaseCommand {
  protected findCluster(flags: DirectoryFlags): LocalCluster {
    checkDirectoryFlag(flags);
    return openCluster({ directory: flags.dir });
  }

  /** Starting a node erases the record of its death, so this prints the cause beforehand. */
  protected async noteFailures(cluster: LocalCluster, pids: readonly number[]): Promise<void> {
    const dead = (await findDeadNodes(cluster)).filter(({ pid }) => pids.includes(pid));
    for (const line of describeFailures(dead)) this.output.note(`earlier, ${line}`);
  }

  /**
   * Warns if too few nodes are left for a quorum, so that the user does not find out from a put
   * that hangs.
   */
  protected async noteLostQuorum(cluster: LocalCluster): Promise<void> {
    const nodes = await whoRuns(cluster);
    if (nodes.running >= nodes.needed) return;
    const next = nodes.down.length > 0 ? 'recover' : 'resume';
    this.output.note(`${describeTooFew(nodes)}: no writes until omnikv ${next}`);
  }
}

export function checkDirectoryFlag(flags: DirectoryFlags): void {
  if (flags.dir !== '') return;
  throw new OmnikvError('OMNIKV_USAGE', '--dir is empty: it names the cluster directory', {
    suggestions: ['omit --dir to use the cluster that contains the working directory'],
  });
}

/**
 * Returns a progress label such as "starting node 2", or "asking the nodes" if there are no nodes
 * to act on.
 */
export function describeWork(verb: string, pids: readonly number[]): string {
  return pids.length === 0 ? 'asking the nodes' : `${verb} ${nameNodes(pids)}`;
}

/** Formats ids as "node 2", "nodes 1 and 3" or "3 nodes". */
export function nameNodes(pids: readonly number[]): string {
  if (pids.length === 1) return `node ${pids[0]}`;
  if (pids.length === 2) return `nodes ${pids[0]} and ${pids[1]}`;
  return `${pids.length} nodes`;
}
