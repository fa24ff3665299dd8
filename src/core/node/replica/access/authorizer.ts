/**
 * Decides whether a client's credential allows a request (N19, N23).
 *
 * A request names its credential by the serial number of the certificate. The replicated access
 * state says which role and prefixes that serial has, so a revoked credential has none. A request
 * without a serial comes from a node's host, and may do everything.
 *
 * Serials, session ids and the ids of tickets (places in a lock's queue) are log indices, and what
 * they name never changes its owner. A node can therefore check any id below its applied index,
 * even if it lags behind the leader.
 */

import { bytesOfHex } from '../../../base/bytes.ts';
import { Digest } from '../../../store/kv/digest.ts';
import { prefixesOf, type AccessState, type Grant } from '../../../store/kv/model/access.ts';
import { NONCE_BYTES, nonceKey } from '../../../store/kv/model/nonce.ts';
import { includesRole } from '../../../store/kv/model/rights.ts';
import { covers } from '../../../store/kv/model/prefixes.ts';
import type { ClientCommand } from '../../../store/kv/operations/command.ts';
import type { ClientRequestBody } from '../../../store/wire/client-messages.ts';
import { reachOfRequest, roleOfRequest } from '../../../store/wire/requests.ts';
import type { StateMachine } from '../ports/state-machine.ts';

/** `later` means that this node has not applied the entries that it needs in order to decide. */
export type Permission =
  | { readonly kind: 'allowed' | 'later' }
  | { readonly kind: 'denied'; readonly message: string };

interface Holder {
  readonly grant: Grant;
  /** The start of every nonce of this credential, in the form of `nonceKey`. */
  readonly tag: string;
}

const ALLOWED: Permission = { kind: 'allowed' };
const LATER: Permission = { kind: 'later' };
const TAG_BYTES = NONCE_BYTES / 2;

export class Authorizer {
  readonly #stateMachine: StateMachine;
  readonly #startIdx: number;
  #indexed: AccessState | undefined;
  #holders = new Map<number, Holder>();

  /** `startIdx` is the decided index at start-up. Until it is applied, a revocation may be ahead. */
  constructor(stateMachine: StateMachine, startIdx: number) {
    this.#stateMachine = stateMachine;
    this.#startIdx = startIdx;
  }

  grantOf(serial: number): Grant | 'later' | 'revoked' {
    const { appliedIdx, isLoading } = this.#stateMachine;
    if (isLoading || appliedIdx < this.#startIdx || appliedIdx <= serial) return 'later';
    return this.#holderOf(serial)?.grant ?? 'revoked';
  }

  check(serial: number, body: ClientRequestBody): Permission {
    const grant = this.grantOf(serial);
    if (grant === 'later') return LATER;
    if (grant === 'revoked') return denied('this credential was revoked');
    const { role, name, prefix } = grant;
    const needed = roleOfRequest(body);
    if (!includesRole(role, needed)) {
      return denied(`${name} has the role ${role}, and this request needs the role ${needed}`);
    }
    const byPrefix = prefix === '' ? ALLOWED : this.#checkPrefix(grant, body);
    if (byPrefix !== ALLOWED || role === 'admin') return byPrefix;
    if (body.kind !== 'execute' || body.command.kind !== 'request') return ALLOWED;
    return this.#checkSession(serial, body.command.sessionId);
  }

  /**
   * Moves the nonce of a writer's command into a range that only its credential can reach. The
   * writer can then neither fetch another client's stored reply nor register into its session, and
   * the nonce of a session shows who owns it. The command of an admin or of a node's host, and a
   * request in a session, are returned unchanged. Call this once, after `check` has allowed the
   * command.
   */
  confine(serial: number | undefined, command: ClientCommand): ClientCommand {
    if (serial === undefined || command.kind === 'request') return command;
    if (this.#holderOf(serial)?.grant.role === 'admin') return command;
    const nonce = new Uint8Array(NONCE_BYTES);
    nonce.set(tagOf(serial));
    nonce.set(bytesOfHex(new Digest().bytes(command.nonce).hex()), TAG_BYTES);
    return { ...command, nonce };
  }

  #checkPrefix(grant: Grant, body: ClientRequestBody): Permission {
    const { names, tickets = [] } = reachOfRequest(body);
    const prefixes = prefixesOf(grant);
    if (!names.every((name) => covers(prefixes, name))) return outsidePrefix(grant);
    for (const ticket of tickets) {
      if (ticket >= this.#stateMachine.appliedIdx) return LATER;
      const lock = this.#stateMachine.store.lockOfTicket(ticket);
      if (lock !== undefined && !covers(prefixes, lock)) return outsidePrefix(grant);
    }
    return ALLOWED;
  }

  /** A session that no longer exists passes, so that its client learns that it has expired. */
  #checkSession(serial: number, sessionId: number): Permission {
    if (sessionId >= this.#stateMachine.appliedIdx) return LATER;
    const nonce = this.#stateMachine.nonceOfSession(sessionId);
    if (nonce === undefined || nonce.startsWith(this.#holderOf(serial)!.tag)) return ALLOWED;
    return denied(`session ${sessionId} belongs to another credential`);
  }

  #holderOf(serial: number): Holder | undefined {
    const { access } = this.#stateMachine;
    if (access !== this.#indexed) {
      this.#indexed = access;
      this.#holders = new Map(access.grants.map((grant) => [grant.serial, holderOf(grant)]));
    }
    return this.#holders.get(serial);
  }
}

function holderOf(grant: Grant): Holder {
  const nonce = new Uint8Array(NONCE_BYTES);
  nonce.set(tagOf(grant.serial));
  return { grant, tag: nonceKey(nonce).slice(0, TAG_BYTES) };
}

/** A serial has at most 7 bytes. The marker before them keeps ids such as 00…01 out of the range. */
function tagOf(serial: number): Uint8Array {
  const tag = bytesOfHex(serial.toString(16).padStart(2 * TAG_BYTES, '0'));
  tag[0] = 0xac;
  return tag;
}

function outsidePrefix(grant: Grant): Permission {
  const starts = prefixesOf(grant).map((prefix) => JSON.stringify(prefix));
  return denied(`${grant.name} may use only keys and locks that start with ${starts.join(' or ')}`);
}

function denied(message: string): Permission {
  return { kind: 'denied', message };
}
