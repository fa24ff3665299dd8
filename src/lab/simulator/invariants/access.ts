/**
 * The invariants of node ids, invitations and credentials (28 and 29 in invariant-violation.ts).
 *
 * This class follows the replies to the decided access changes with records of its own. That a
 * snapshot holds the same access state as the log is part of invariant 15.
 */

import type { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import type { AccessChange } from '../../../core/store/kv/operations/access.ts';
import type { Command, OperationReply } from '../../../core/store/kv/operations/command.ts';
import type { Mark } from '../base/marks.ts';
import { InvariantViolation } from './invariant-violation.ts';

interface Use {
  readonly keyHash: string;
  readonly serial: number;
  readonly pid: number;
}

export class AccessCheck {
  readonly #machine: Pick<KvStateMachine, 'access'>;
  readonly #mark: (mark: Mark) => void;
  /** Every node id that a reservation or a redeemed invitation has given out. */
  readonly #givenPids = new Set<number>();
  /** Every id that an effective stop sign has named. */
  readonly #memberPids = new Set<number>();
  /** The invitations that exist, each with its redemption if it has one. */
  readonly #invitations = new Map<string, Use | undefined>();
  readonly #serialsByName = new Map<string, number>();
  #configurationId: number | undefined;

  constructor(machine: Pick<KvStateMachine, 'access'>, mark: (mark: Mark) => void) {
    this.#machine = machine;
    this.#mark = mark;
  }

  /** `reply` is undefined unless this entry is the one that executed its request. */
  onFolded(index: number, command: Command, reply: OperationReply | undefined): void {
    if (command.kind === 'stopSign' && command.ends === (this.#configurationId ?? command.ends)) {
      this.#configurationId = command.next.configurationId;
      for (const pid of command.next.members) this.#memberPids.add(pid);
    }
    if (reply === undefined || !('operation' in command)) return;
    if (command.operation.kind !== 'access') return;
    this.#onExecuted(index, command.operation.change, reply);
    const serials = this.#machine.access.grants.map(({ serial }) => serial);
    const expected = [...this.#serialsByName.values()];
    if (serials.join() === expected.join()) return;
    const what = `the credentials are [${serials.join()}], not [${expected.join()}]`;
    throw new InvariantViolation(29, `after entry ${index} ${what}`);
  }

  #onExecuted(index: number, change: AccessChange, reply: OperationReply): void {
    if (reply.kind === 'reserved') this.#give(index, reply.pid);
    if (reply.kind === 'redeemed' && change.kind === 'redeem')
      this.#onRedeemed(index, change, reply);
    if (reply.kind !== 'accessChanged') return;
    if (change.kind === 'invite') this.#invitations.set(change.id, undefined);
    if (change.kind === 'withdraw') this.#invitations.delete(change.id);
    if (change.kind === 'revoke') this.#serialsByName.delete(change.name);
    if (change.kind !== 'remove' || this.#memberPids.has(change.pid)) return;
    for (const [id, use] of this.#invitations) {
      if (use?.pid === change.pid) this.#invitations.set(id, undefined);
    }
  }

  #onRedeemed(
    index: number,
    { id, keyHash }: Extract<AccessChange, { kind: 'redeem' }>,
    { offer, serial, pid }: Extract<OperationReply, { kind: 'redeemed' }>,
  ): void {
    const broken = (what: string): InvariantViolation =>
      new InvariantViolation(29, `entry ${index} redeems invitation ${id}, ${what}`);
    if (!this.#invitations.has(id)) throw broken('which does not exist');
    const earlier = this.#invitations.get(id);
    if (earlier !== undefined) {
      const isRetry =
        earlier.keyHash === keyHash && earlier.serial === serial && earlier.pid === pid;
      if (!isRetry) throw broken(`which entry ${earlier.serial} has used`);
      if (!this.#memberPids.has(pid)) return;
      throw new InvariantViolation(28, `entry ${index} gives out the id of member ${pid} again`);
    }
    if (serial !== index) throw broken(`with the serial ${serial}`);
    this.#invitations.set(id, { keyHash, serial, pid });
    this.#mark('invitation redeemed');
    if (offer.role === 'node') this.#give(index, pid);
    else this.#serialsByName.set(offer.name, serial);
  }

  #give(index: number, pid: number): void {
    if (this.#givenPids.has(pid) || this.#memberPids.has(pid)) {
      throw new InvariantViolation(28, `entry ${index} gives out the id ${pid} again`);
    }
    this.#givenPids.add(pid);
  }
}
