/**
 * Replaces a node whose data is damaged by a new one, for `omnikv run --members`.
 * `founding/damage.ts` has the decisions, and says why they are safe.
 *
 * A healthy start should not read its files twice. The process therefore starts again after the node
 * has stopped with `OMNIKV_CORRUPT_DATA`, and checks the files only then. A process that cannot do
 * that checks them before every start. The node is replaced only if the check finds damage.
 *
 * A node that notices damage while it runs first asks `replace-live.ts` whether it may end.
 *
 * The process may be killed at any point. While `config/cluster.toml` is in place, the next start
 * finds the damage or its mark again. After that, `found-or-join.ts` finishes the join.
 */

import { existsSync } from 'node:fs';

import { replaceLostData, type Advice } from '../../../core/base/advice/index.ts';
import { assertRule } from '../../../core/base/assert.ts';
import { formatEndpoint } from '../../../core/base/endpoint.ts';
import { adviceOf, errorIdOf, OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { LastReason } from '../../../core/base/last-reason.ts';
import { DISK_RESERVE_SEGMENTS } from '../../../core/base/limits.ts';
import type { Welcome } from '../certificates/index.ts';
import { readClusterConfig } from '../../../core/config/cluster-config.ts';
import { loadNodeConfig, type NodeConfig } from '../../../core/config/node-config.ts';
import { placementOf } from '../../../core/config/placement.ts';
import {
  encodeRunDirectoryFile,
  failureFileOf,
  parseFailureFile,
} from '../../../core/config/run-file.ts';
import { readSuccessorsFile } from './successors-file.ts';
import {
  answerWhileDamaged,
  isRepeatedDamage,
  nextStepWhileDamaged,
  planRelease,
  REPEATED_DAMAGE,
  whyNotReplaced,
  type DamagedNode,
  type Release,
} from '../founding/index.ts';
import { requireOwner } from '../../../core/base/platform/node/ownership.ts';
import { PORT_SERVICES, withToken } from '../port-services/index.ts';
import type { DataContents } from '../../../core/log/storage/directory/data-directory.ts';
import type { PskService } from '../port/psk-service.ts';
import {
  reading,
  readIfThere,
  removeIfThere,
  writeFileAtomically,
} from '../../../core/cluster/directory/cluster-files.ts';
import {
  bytesToReplace,
  deleteContents,
  deleteCopy,
  isInOwnPlace,
  listDamagedCopies,
  markDamaged,
  type StoredCopy,
} from './damaged-copies.ts';
import { findCluster } from '../../../core/cluster/directory/find-cluster.ts';
import type { Cluster } from '../../../core/cluster/directory/cluster-handle.ts';
import { requireReplaceable } from '../../../core/cluster/init-cluster.ts';
import { joinCluster, pendingKeys } from './join-cluster.ts';
import { forgetNode, forgetProcess } from '../../../core/cluster/processes/node-process.ts';
import {
  ASK_MS,
  askOthers,
  mayJoinLater,
  waitForNode,
  type MemberOptions,
  type WaitingNode,
} from './waiting-node.ts';

export interface ReplaceDamagedOptions extends MemberOptions {
  /** The error with which the node has just stopped, if this process then started again. */
  readonly reportedDamage: string | undefined;
  /** Whether the process will start again if the node finds damage. */
  readonly canRestart: boolean;
  /** Reads the log and the snapshot in a data directory, and describes the first damage. */
  readonly verify: (path: string) => Promise<string | undefined>;
}

const WAITING_ADVICE =
  'Keep the files of this node, which may hold the last copy of a write. While its process waits, the node replaces itself as soon as a quorum of the other members runs.';
/** The new node has only the certificate of the current authority (N63). */
const RETIRING_ENDS =
  'the nodes of a replaced cluster no longer stop when they reach this host; keep the old hosts off';

/**
 * Resolves when the directory holds a node without known damage. Waits for as long as the other
 * members have no quorum. Throws `OMNIKV_CORRUPT_DATA` if the node may not replace itself.
 */
export async function replaceIfDamaged(options: ReplaceDamagedOptions): Promise<void> {
  const cluster = findCluster({ directory: options.directory, features: options.features });
  const { layout, fileSystem, clusterId } = cluster;
  const [pid, ...others] = cluster.pids;
  if (pid === undefined) return;
  // The process id has stayed the same, so the run file would still name a living node.
  if (options.reportedDamage !== undefined) forgetProcess(cluster, pid, process.pid);
  const isReplaceable = others.length === 0 && options.members.length > 1;
  const damage = isReplaceable ? await findDamage(cluster, pid, options) : undefined;
  if (damage === undefined) {
    if (options.reportedDamage === undefined) return;
    throw new OmnikvError('OMNIKV_CORRUPT_DATA', options.reportedDamage);
  }
  const config = loadNodeConfig({ ...cluster, pid });
  const own = { clusterId, pid, address: formatEndpoint(options.network.advertise) };
  const { network } = config;
  // The start reports the volume of another node.
  if (network === undefined || formatEndpoint(network.advertise) !== own.address) return;
  requireOwner(layout, [pid]);
  if (isRepeatedDamage(own, listDamagedCopies(cluster), Date.now())) {
    const advice = 'Check the disk, and use another one if it is failing.';
    throw notReplaced(damage, REPEATED_DAMAGE, advice);
  }
  const settings = { ...options, network, http: options.http ?? config.http };
  const { listDataDirectory } = await import('../../../core/log/storage/index.ts');
  const filesIn = (path: string) => reading(path, () => listDataDirectory(fileSystem, path));
  const finding = { cluster, own, config, damage, filesIn };
  await waitForNode(new WaitingDamagedNode(finding, settings), settings);
}

/** The Unix time at which a node of this directory last replaced itself in the current cluster. */
export function lastReplacementMs(cluster: Cluster): number | undefined {
  const own = listDamagedCopies(cluster).filter((copy) => copy.clusterId === cluster.clusterId);
  return own.length === 0 ? undefined : Math.max(...own.map(({ atMs }) => atMs));
}

/** A retired node may have writes that the restored cluster lacks, so it is never replaced (D48). */
export function hasRetired({ layout, fileSystem }: Cluster, pid: number): boolean {
  const { retiredFor, ignored } = readSuccessorsFile(fileSystem, layout.successorsFile(pid));
  return retiredFor !== undefined && !ignored.includes(retiredFor.clusterId);
}

/** Asks each other node of the list once for an invitation that replaces `own`. */
export function askForReplacement(own: DamagedNode, options: MemberOptions) {
  return askOthers(options, {
    service: PORT_SERVICES.damage,
    question: own,
    ifKeyRejected: 'it has no data, has another token, or runs an older release',
  });
}

/** Returns undefined for every other problem, which the start of the node then reports. */
async function findDamage(
  cluster: Cluster,
  pid: number,
  { reportedDamage, canRestart, verify }: ReplaceDamagedOptions,
): Promise<string | undefined> {
  const { layout, fileSystem, clusterId } = cluster;
  const path = layout.nodeDataDirectory(pid);
  if (hasRetired(cluster, pid)) return undefined;
  const marked = listDamagedCopies(cluster).find((copy) => copy.path === path);
  if (marked !== undefined) return marked.damage;
  const failure = readIfThere(fileSystem, layout.failureFile(pid), parseFailureFile);
  const isSuspect =
    !canRestart || reportedDamage !== undefined || failure?.code === 'OMNIKV_CORRUPT_DATA';
  const { readIdentity, readMembershipFile } = await import('../../../core/log/storage/index.ts');
  try {
    readIdentity({ fileSystem, path, expected: { clusterId, pid } });
    readMembershipFile(fileSystem, path);
    return isSuspect ? await verify(path) : undefined;
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    return error.code === 'OMNIKV_CORRUPT_DATA' ? error.message : undefined;
  }
}

function notReplaced(damage: string, reason: string, advice: string): OmnikvError {
  const message = `${damage}; the node does not replace itself: ${reason}`;
  return new OmnikvError('OMNIKV_CORRUPT_DATA', message, {
    suggestions: [advice, replaceLostData()],
  });
}

interface Finding {
  readonly cluster: Cluster;
  readonly own: DamagedNode;
  readonly config: NodeConfig;
  readonly damage: string;
  /** Lists the files that a node has written in a data directory. */
  readonly filesIn: (path: string) => DataContents;
}

class WaitingDamagedNode implements WaitingNode {
  readonly isDamaged = true;
  readonly services: readonly PskService[];
  readonly #finding: Finding;
  readonly #options: MemberOptions;
  readonly #reason = new LastReason();
  /** The invitation that the node redeemed while it ran. Another one would use up a second id. */
  #redeemed: string | undefined;

  constructor(finding: Finding, options: MemberOptions) {
    const path = finding.cluster.layout.nodeDataDirectory(finding.own.pid);
    const mark = listDamagedCopies(finding.cluster).find((copy) => copy.path === path);
    this.#redeemed = mark?.invitation;
    this.#finding = finding;
    this.#options = options;
    const offer = withToken(options.key, undefined);
    const answer = answerWhileDamaged();
    this.services = [
      offer(PORT_SERVICES.founding, { handle: () => answer }),
      offer(PORT_SERVICES.damage, { handle: () => ({ kind: 'wait' as const, text: answer.text }) }),
    ];
    options.logger.error('data-damaged', { node: finding.own.pid, damage: finding.damage });
    this.#recordFailure(finding.damage, [WAITING_ADVICE]);
  }

  whyNotReady(): string {
    return `the node's data is damaged, and it waits to replace itself: ${this.#reason.text ?? 'the other nodes have not been asked yet'}`;
  }

  isSuperseded(): boolean {
    const { cluster, own } = this.#finding;
    const { layout, fileSystem } = cluster;
    // A restore writes this file last.
    if (!existsSync(layout.clusterFile)) return false;
    const { clusterId } = readClusterConfig({ fileSystem, path: layout.clusterFile });
    return clusterId !== own.clusterId || !layout.pids().includes(own.pid);
  }

  async poll(): Promise<boolean> {
    const redeemed = this.#redeemed;
    this.#redeemed = undefined;
    if (redeemed !== undefined && !this.isSuperseded() && (await this.#join(redeemed))) return true;
    const answers = await askForReplacement(this.#finding.own, this.#options);
    if (this.isSuperseded()) return true;
    if (!existsSync(this.#finding.cluster.layout.clusterFile))
      return this.#wait('config/cluster.toml is gone, as it is during a restore');
    const step = nextStepWhileDamaged(answers);
    if (step.kind === 'join') return await this.#join(step.invitation);
    if (step.kind === 'stop') throw this.#stop(step.reason);
    return this.#wait(step.reason);
  }

  async #join(invitation: string): Promise<boolean> {
    const { cluster, own, config } = this.#finding;
    const { directory, network, logger } = this.#options;
    try {
      requireReplaceable(cluster);
    } catch (error) {
      return this.#wait(reasonOf(error));
    }
    const hasFormerCertificates = existsSync(cluster.layout.formerCertificatesFile(own.pid));
    try {
      const { pid, movedTo } = await joinCluster({
        directory,
        features: cluster.features,
        invitation,
        network,
        placement: placementOf(config),
        like: config,
        replacesExisting: true,
        timeoutMs: ASK_MS,
        beforeMove: (welcome) => this.#giveUpData(welcome, invitation),
      });
      forgetNode(cluster, own.pid);
      logger.warn('replaced-itself', { node: pid, replaces: own.pid, movedTo });
      if (hasFormerCertificates) logger.warn('retiring-ends', { reason: RETIRING_ENDS });
      return true;
    } catch (error) {
      if (errorIdOf(error) === 'OMNIKV_CLUSTER_EXISTS' && this.isSuperseded()) return true;
      if (!mayJoinLater(error)) throw error;
      return this.#wait(reasonOf(error));
    }
  }

  /** No damaged file changes before this call (M24). */
  #giveUpData(welcome: Welcome, invitation: string): void {
    const { cluster, own } = this.#finding;
    if (this.isSuperseded()) {
      const message = `${cluster.layout.directory} holds another node now`;
      throw new OmnikvError('OMNIKV_CLUSTER_EXISTS', message);
    }
    const reason = whyNotReplaced(own, welcome);
    if (reason !== undefined) throw this.#stop(reason);
    const copies = listDamagedCopies(cluster).filter((copy) => isInOwnPlace(cluster, copy));
    for (const step of planRelease(own, copies)) this.#release(step, welcome, invitation);
  }

  #release(step: Release<StoredCopy>, { clusterId, offer }: Welcome, invitation: string): void {
    const { cluster, own, config, damage, filesIn } = this.#finding;
    assertRule(
      clusterId === own.clusterId && offer.role === 'node' && offer.replaces === own.pid,
      'M24',
      'damaged files change before their own cluster has replaced the node',
    );
    const { logger } = this.#options;
    switch (step.kind) {
      case 'deleteCopy':
        deleteCopy(cluster, step.copy, filesIn(step.copy.path));
        logger.info('damaged-copy-deleted', {
          path: step.copy.path,
          reason: 'there is a newer one',
        });
        return;
      case 'mark':
        markDamaged(cluster, { clusterId, pid: own.pid, atMs: Date.now(), damage, invitation });
        return;
      case 'deleteIfNoSpace': {
        const path = cluster.layout.nodeDataDirectory(own.pid);
        const reserveBytes = DISK_RESERVE_SEGMENTS * config.segmentBytes;
        const freeBytes = reading(path, () => cluster.fileSystem.freeBytes(path));
        if (freeBytes >= bytesToReplace(cluster, path) + reserveBytes) return;
        deleteContents(cluster, path, filesIn(path));
        logger.warn('damaged-copy-deleted', { path, reason: 'the new node needs the space' });
      }
    }
  }

  #stop(reason: string): OmnikvError {
    const { cluster, damage } = this.#finding;
    // Such a key would let a later start mistake the files for those of an unfinished join.
    for (const path of pendingKeys(cluster.layout)) removeIfThere(cluster.fileSystem, path);
    const advice =
      'The files are unchanged, and may hold writes that the others lack. Keep a copy.';
    const error = notReplaced(damage, reason, advice);
    this.#recordFailure(error.message, adviceOf(error));
    return error;
  }

  /** `status` and `why` on this host show the file. */
  #recordFailure(message: string, suggestions: readonly Advice[]): void {
    const { cluster, own } = this.#finding;
    const code = 'OMNIKV_CORRUPT_DATA';
    const bytes = encodeRunDirectoryFile(failureFileOf({ code, message }, suggestions));
    try {
      writeFileAtomically(cluster.fileSystem, cluster.layout.failureFile(own.pid), bytes);
    } catch (error) {
      this.#options.logger.warn('failure-not-recorded', { reason: reasonOf(error) });
    }
  }

  #wait(reason: string): false {
    if (this.#reason.changesTo(reason)) this.#options.logger.info('waiting', { reason });
    return false;
  }
}
