/** A state machine with the members 1, 2 and 3, and shorthands for changes of its access state. */

import assert from 'node:assert/strict';

import { KvStateMachine } from '../../src/core/store/kv/kv-state-machine.ts';
import type { Offer } from '../../src/core/store/kv/model/access.ts';
import type { AccessChange } from '../../src/core/store/kv/operations/access.ts';
import { decodeCommand, encodeCommand } from '../../src/core/store/kv/operations/command-codec.ts';
import type {
  Command,
  CommandReply,
  OperationReply,
} from '../../src/core/store/kv/operations/command.ts';
import type { Configuration } from '../../src/core/base/membership.ts';

export const EXPIRES_AT_MS = 1_000;

export class AccessLog {
  readonly machine = new KvStateMachine();
  configuration: Configuration = {
    configurationId: 1,
    members: [1, 2, 3],
    readQuorumSize: 2,
    writeQuorumSize: 2,
    sinceIdx: 0,
    lastPid: 3,
  };

  constructor({ hasRoster = true } = {}) {
    this.apply({ kind: 'configure', sessionLimit: 8, oneShotLimit: 64 });
    this.apply({ kind: 'level', level: 3 });
    if (hasRoster) this.change({ kind: 'roster', members: [1, 2, 3] });
  }

  get state() {
    return this.machine.access;
  }

  /** The command passes through its encoding, as it does in a log. */
  apply(command: Command): CommandReply {
    const decoded = decodeCommand(encodeCommand(command));
    assert(decoded.ok);
    return this.machine.apply(this.machine.appliedIdx, decoded.value);
  }

  change(change: AccessChange): OperationReply {
    const floorIdx = this.machine.appliedIdx;
    const nonce = new Uint8Array(new Float64Array([floorIdx, 0]).buffer);
    const operation = { kind: 'access', change } as const;
    const answer = this.apply({ kind: 'oneShot', nonce, floorIdx, operation });
    assert(answer.kind === 'executed');
    return answer.reply;
  }

  tryInvite(offer: Offer, nowMs = 0) {
    const id = this.machine.appliedIdx.toString(16).padStart(16, '0');
    const expiresAtMs = nowMs + EXPIRES_AT_MS;
    return { id, reply: this.change({ kind: 'invite', id, offer, nowMs, expiresAtMs }) };
  }

  /** Returns the id of the invitation. */
  invite(offer: Offer): string {
    const { id, reply } = this.tryInvite(offer);
    assert.equal(reply.kind, 'accessChanged');
    return id;
  }

  /** `key` is one hex digit that stands for a public key. */
  redeem(
    id: string,
    options: { key?: string; address?: string; nowMs?: number; abovePid?: number } = {},
  ) {
    const { key = 'a', address, nowMs = 0, abovePid = 0 } = options;
    return this.change({ kind: 'redeem', id, keyHash: key.repeat(64), nowMs, address, abovePid });
  }

  joinNode(replaces?: number) {
    const id = this.invite({ role: 'node', replaces });
    const reply = this.redeem(id, { address: 'new:1' });
    assert(reply.kind === 'redeemed');
    return { id, pid: reply.pid };
  }

  enter(members: readonly number[]): void {
    const { configurationId: ends, lastPid } = this.configuration;
    this.configuration = {
      ...this.configuration,
      configurationId: ends + 1,
      members,
      sinceIdx: this.machine.appliedIdx + 1,
      lastPid: Math.max(lastPid, ...members),
    };
    this.apply({ kind: 'stopSign', ends, next: this.configuration });
  }
}
