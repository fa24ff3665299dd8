/**
 * Decides when a running node with damaged files may give up its memory, for `omnikv run --members`.
 *
 * The node first withdraws, and then redeems its invitation. That entry is therefore decided without
 * it, and is applied by another leader, whose memory then has every acknowledged write (M32). An
 * invitation alone proves nothing, because a member repeats a known one without a new entry.
 * `replace-damaged.ts` does the rest, after the process has started again.
 */

import { formatEndpoint } from '../../../core/base/endpoint.ts';
import { reasonOf } from '../../../core/base/errors.ts';
import { LastReason } from '../../../core/base/last-reason.ts';
import type { LiveNode, NodeEnd, Replacer } from '../../../core/base/live-node.ts';
import {
  isRepeatedDamage,
  nextStepWhileWithdrawn,
  REPEATED_DAMAGE,
  whyNotReplaced,
  type DamagedNode,
} from '../founding/index.ts';
import { sleep } from '../../../core/base/platform/node/real-time.ts';
import { removeIfThere } from '../../../core/cluster/directory/cluster-files.ts';
import { listDamagedCopies, markDamaged } from './damaged-copies.ts';
import type { Cluster } from '../../../core/cluster/directory/cluster-handle.ts';
import { requireReplaceable } from '../../../core/cluster/init-cluster.ts';
import { pendingKeys, redeemWithStoredKey } from './join-cluster.ts';
import { askForReplacement, hasRetired } from './replace-damaged.ts';
import { ASK_MS, type MemberOptions } from './waiting-node.ts';

const POLL_MS = 500;
/** Two checks of the files, in which the other nodes notice an accident that has hit them too. */
const SETTLE_MS = 2_000;

/** Returns undefined unless the directory has one node, and the list names others. */
export function replacerOf(cluster: Cluster, options: MemberOptions): Replacer | undefined {
  const [pid, ...others] = cluster.pids;
  if (pid === undefined || others.length > 0 || options.members.length < 2) return undefined;
  const address = formatEndpoint(options.network.advertise);
  const own = { clusterId: cluster.clusterId, pid, address };
  return (node) => new LiveReplacement(node, { cluster, own, options }).run();
}

interface Place {
  readonly cluster: Cluster;
  readonly own: DamagedNode;
  readonly options: MemberOptions;
}

class LiveReplacement {
  readonly #node: LiveNode;
  readonly #place: Place;
  /** Each further redemption would use up another id. */
  #redeemed: { readonly invitation: string; readonly objection: string | undefined } | undefined;

  constructor(node: LiveNode, place: Place) {
    this.#node = node;
    this.#place = place;
  }

  async run(): Promise<NodeEnd> {
    const reason = new LastReason();
    for (let damagedMs = 0; ;) {
      await sleep(POLL_MS);
      const { damage } = this.#node;
      damagedMs = damage === undefined ? 0 : damagedMs + POLL_MS;
      if (damage === undefined || damagedMs <= SETTLE_MS) continue;
      // An error must not end the process, whose memory may be the last copy.
      const result = await this.#attempt(damage).catch(reasonOf);
      if (typeof result !== 'string') return result;
      this.#node.waitsFor(result);
      if (reason.changesTo(result)) this.#place.options.logger.info('waiting', { reason: result });
    }
  }

  /** Resolves to the reason to wait, or to the end of the node. */
  async #attempt(damage: string): Promise<string | NodeEnd> {
    const node = this.#node;
    const { cluster, own, options } = this.#place;
    if (hasRetired(cluster, own.pid)) return 'a restored cluster has replaced its own';
    const isRepeated = isRepeatedDamage(own, listDamagedCopies(cluster), Date.now());
    // A withdrawn node has no links, and learns of its removal only by asking.
    if (isRepeated && !node.isWithdrawn) return REPEATED_DAMAGE;
    requireReplaceable(cluster);
    if (!(await node.withdrawIfSpare())) return 'no other leader stores writes without it';
    const answers = await askForReplacement(own, options);
    const { memberAddresses } = node;
    const step = nextStepWhileWithdrawn(own, answers, { memberAddresses, isRepeated });
    if (step.kind === 'end') return { kind: 'removed', message: step.reason };
    if (step.kind === 'wait') return step.reason;
    const { invitation, objection } = (this.#redeemed ??= await this.#redeem(step.invitation));
    if (objection !== undefined) return objection;
    const { clusterId, pid } = own;
    markDamaged(cluster, { clusterId, pid, atMs: Date.now(), damage, invitation });
    options.logger.warn('memory-given-up', { node: pid });
    return { kind: 'replaced', message: damage };
  }

  async #redeem(invitation: string) {
    const { cluster, own, options } = this.#place;
    const join = { invitation, network: options.network, timeoutMs: ASK_MS };
    const { welcome } = await redeemWithStoredKey(cluster, join);
    const objection = whyNotReplaced(own, welcome);
    // Such a key would let a later start mistake the files for those of an unfinished join.
    if (objection !== undefined)
      for (const path of pendingKeys(cluster.layout)) removeIfThere(cluster.fileSystem, path);
    return { invitation, objection };
  }
}
