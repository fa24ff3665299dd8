/**
 * Checks membership changes. A node votes in a configuration only after storing the stop sign that
 * started it (invariant 17), all nodes enter the same configuration (18), and a removed node is
 * released (declared safe to destroy) only when it is no longer needed (19). The numbers are those
 * of invariant-violation.ts.
 */

import type { Configuration } from '../../../core/base/membership.ts';
import type { MessageBody } from '../../../core/log/omnipaxos/model/messages.ts';
import { areEntriesEqual } from '../../../core/log/omnipaxos/model/entry-equality.ts';
import { areBytesEqual } from './entry-bytes.ts';
import type { ConfigurationHistory } from './configuration-history.ts';
import { InvariantViolation } from './invariant-violation.ts';
import type { NodeShadow } from './node-shadow.ts';
import type { ObservedNode } from './observed-node.ts';

export class MembershipCheck {
  readonly #history: ConfigurationHistory;
  readonly #decided: readonly Uint8Array[];
  readonly #firstId: number;
  /** The last configuration that was checked for each node. */
  readonly #entered = new Map<number, Configuration>();

  constructor(history: ConfigurationHistory, decided: readonly Uint8Array[]) {
    this.#history = history;
    this.#decided = decided;
    this.#firstId = history.inForce.configurationId;
  }

  /** Checks the node's stored state, because a leader accepts entries without sending a message. */
  observe({ pid, shadow }: ObservedNode): void {
    const { configuration } = shadow.visible;
    if (configuration !== undefined && this.#entered.get(pid) !== configuration) {
      this.#entered.set(pid, configuration);
      this.#mustBeDecided(pid, configuration);
    }
    this.#mustHaveEntered(shadow, shadow.durable.acceptedRound.configurationId, 'has accepted');
  }

  checkMessage({ shadow }: ObservedNode, body: MessageBody<Uint8Array>): void {
    if (body.kind !== 'promise' && body.kind !== 'accepted') return;
    this.#mustHaveEntered(shadow, body.ballot.configurationId, `says ${body.kind}`);
  }

  /** Checks that an accept quorum of the members can do without the removed node `pid`. */
  checkReleased(pid: number, nodes: Iterable<ObservedNode>): void {
    const { members, writeQuorumSize, configurationId } = this.#history.inForce;
    let holders = 0;
    for (const { pid: holder, shadow } of nodes) {
      if (members.includes(holder) && this.#holdsEverything(shadow)) holders++;
    }
    if (!members.includes(pid) && holders >= writeQuorumSize) return;
    throw new InvariantViolation(
      19,
      `node ${pid} may go, but only ${holders} of the members ${members.join(', ')} hold what was ` +
        `decided before configuration ${configurationId}`,
    );
  }

  /** Checks only entries of earlier configurations. Invariant 5 covers the later ones. */
  #holdsEverything({ durable }: NodeShadow): boolean {
    const { sinceIdx } = this.#history.inForce;
    for (let idx = 0; idx < sinceIdx; idx++) {
      if (!areBytesEqual(durable.entries[idx], this.#decided[idx])) return false;
    }
    return true;
  }

  #mustBeDecided(pid: number, entered: Configuration): void {
    const decided = this.#history.withId(entered.configurationId);
    if (areEntriesEqual(decided, entered)) return;
    const what = `has entered ${textOf(entered)}, decided was ${textOf(decided)}`;
    throw new InvariantViolation(18, `node ${pid} ${what}`);
  }

  #mustHaveEntered({ pid, durable }: NodeShadow, configurationId: number, what: string): void {
    if (configurationId <= this.#firstId) return;
    const sinceIdx = this.#history.withId(configurationId)?.sinceIdx ?? Infinity;
    const storedId = durable.configuration?.configurationId ?? this.#firstId;
    if (storedId >= configurationId && durable.decidedIdx >= sinceIdx) return;
    throw new InvariantViolation(
      17,
      `node ${pid} ${what} in configuration ${configurationId}, which begins at ${sinceIdx}; its ` +
        `disk is in ${storedId} and knows ${durable.decidedIdx} entries as decided`,
    );
  }
}

function textOf(configuration: Configuration | undefined): string {
  if (configuration === undefined) return 'nothing';
  const { configurationId, members, sinceIdx } = configuration;
  return `configuration ${configurationId} of ${members.join(', ')} from ${sinceIdx} on`;
}
