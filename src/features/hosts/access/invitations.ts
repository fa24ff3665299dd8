/**
 * Creates invitations, and redeems them for callers that prove an invitation's key.
 *
 * Any node with the CA key can redeem. The log decides whether a redemption counts, and the node
 * issues the certificate only afterwards, with the entry's index as its serial number.
 */

import { createHash } from 'node:crypto';

import { assert } from '../../../core/base/assert.ts';
import {
  formatInvitation,
  idOfPskName,
  invitationKey,
  isPublicKey,
  issueCertificate,
  keyIdOf,
  type Authority,
  type RedeemRequest,
  type Welcome,
} from '../certificates/index.ts';
import type { Timing } from '../../../core/config/templates.ts';
import { parseTcpEndpoint, type TcpEndpoint } from '../../../core/base/endpoint.ts';
import { errorIdOf, OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { describeIdentity, type Identity } from '../../../core/base/identity.ts';
import { executeAccess } from '../../../core/store/kv/execute/execute-access.ts';
import { isPresented } from '../../../core/store/kv/execute/execute-authority.ts';
import type { AccessState } from '../../../core/store/kv/model/access.ts';
import { trustedIn } from '../../../core/store/kv/model/authority.ts';
import { denialError } from '../../../core/store/kv/model/denials.ts';
import { MAX_INVITATION_MS, MAX_INVITATION_SEEDS } from '../../../core/base/limits.ts';
import type { Logger } from '../../../core/base/platform/ports/index.ts';
import type { Replica } from '../../../core/node/replica/replica.ts';
import type { LogThrottle } from '../../../core/transport/log-throttle.ts';
import type { Handler } from '../port-services/index.ts';
import type { NewInvitation } from '../../../core/store/wire/client-messages.ts';
import type { AddressBook } from './address-book.ts';
import type { OwnRequests } from './own-requests.ts';

export interface InvitationsOptions {
  readonly pid: number;
  readonly clusterId: string;
  readonly replica: Pick<Replica, 'configuration'>;
  readonly requests: Pick<OwnRequests, 'readState' | 'readAuthority' | 'change'>;
  /** Whether the log has a feature level at which the authority can be rotated. */
  readonly mayRotate: () => boolean;
  readonly book: AddressBook;
  /** Throws `OMNIKV_NO_CREDENTIALS`. */
  readonly readAuthority: () => Authority;
  /** The nodes that have files on this host, including any that the log does not know. */
  readonly localPids: () => readonly number[];
  readonly timing: Timing;
  readonly wallMs: () => number;
  readonly logger: Logger;
  /** The holder of a used or revoked invitation can fail as often as it likes (N56). */
  readonly warnings: Pick<LogThrottle, 'warn'>;
}

export interface Invited {
  /** The argument of `omnikv join`. */
  readonly invitation: string;
  readonly expiresAtMs: number;
}

export class Invitations implements Handler<'redemption'> {
  readonly #options: InvitationsOptions;
  #authority: Authority | undefined;

  constructor(options: InvitationsOptions) {
    this.#options = options;
  }

  /**
   * Repeating a call with the same id returns the same key and expiry, while the log has the id.
   */
  async create({ id, offer, validForMs }: NewInvitation): Promise<Invited> {
    const { requests, wallMs, logger } = this.#options;
    if (validForMs < 1 || validForMs > MAX_INVITATION_MS) {
      const message = `an invitation is valid for 1 ms to ${MAX_INVITATION_MS / 86_400_000} days`;
      throw new OmnikvError('OMNIKV_USAGE', message);
    }
    const state = await this.#readState();
    const seeds = this.#seeds(offer.role === 'node' ? offer.replaces : undefined);
    const authority = this.#readAuthority();
    if (!isPresented(state, keyIdOf(authority.privateKey)))
      throw new OmnikvError('OMNIKV_OVERLOADED', 'this node is switching to another authority');
    const key = invitationKey(authority, id);
    if (offer.role === 'node') this.#requireAddresses(offer.replaces);
    if (state.lastPid === 0) throw denialError('noRoster');
    const known = state.invitations.find((invitation) => invitation.id === id);
    const nowMs = wallMs();
    const expiresAtMs = known?.expiresAtMs ?? nowMs + validForMs;
    if (known === undefined) {
      await requests.change({ kind: 'invite', id, offer, nowMs, expiresAtMs });
      logger.info('invited', { invitation: id, ...offer });
    }
    return { invitation: formatInvitation({ seeds, id, key }), expiresAtMs };
  }

  /** Any id has a key, so that the holder of a used or expired invitation can be told why it fails. */
  keyOf(name: string): Uint8Array | undefined {
    const id = idOfPskName(name);
    try {
      return id === undefined ? undefined : invitationKey(this.#readAuthority(), id);
    } catch (error) {
      if (errorIdOf(error) === 'OMNIKV_NO_CREDENTIALS') return undefined;
      throw error;
    }
  }

  async handle(request: RedeemRequest, name: string): Promise<Welcome> {
    const id = idOfPskName(name)!;
    try {
      return await this.#redeem(id, request);
    } catch (error) {
      const fields = { invitation: id, reason: reasonOf(error) };
      // The caller has proved this invitation's key, so it cannot hide another one's warning.
      this.#options.warnings.warn(id, 'invitation-rejected', fields);
      throw error;
    }
  }

  async #redeem(id: string, { publicKey, address }: RedeemRequest): Promise<Welcome> {
    const { clusterId, requests, replica, book, timing, logger } = this.#options;
    if (!isPublicKey(publicKey)) {
      throw new OmnikvError('OMNIKV_CERTIFICATE', 'the public key is not a P-256 key in PEM');
    }
    if (address !== undefined) parseTcpEndpoint(address);
    // This is the authority that derived the key which the caller has proved.
    const authority = this.#readAuthority();
    const state = await this.#readState();
    const fields = {
      id,
      keyHash: createHash('sha256').update(publicKey).digest('hex'),
      nowMs: this.#options.wallMs(),
      address,
      abovePid: Math.max(0, ...this.#options.localPids()),
    };
    const change =
      state.authority?.phase === undefined
        ? ({ kind: 'redeem', ...fields } as const)
        : ({ kind: 'redeemUnder', ...fields, authorityId: keyIdOf(authority.privateKey) } as const);
    // Try the change first, so that the holder of an old invitation cannot make the log grow.
    const trial = executeAccess(state, change, { index: 0, configuration: replica.configuration });
    if (trial.reply.kind === 'accessDenied') throw denialError(trial.reply.reason);
    const reply = await requests.change(change);
    assert(reply.kind === 'redeemed', 'a redemption that is not denied succeeds');
    const { offer, serial, pid } = reply;
    const identity: Identity =
      offer.role === 'node'
        ? { clusterId, serial, role: 'node', pid }
        : { clusterId, serial, role: offer.role, name: offer.name };
    // Only a state from after the redemption names every authority that other nodes may present (N41).
    const phase = (await this.#readState()).authority?.phase;
    const trusted = phase === undefined ? [authority] : trustedIn(phase);
    const certificate = await issueCertificate(authority, { identity, publicKey });
    logger.info('invitation-redeemed', { invitation: id, by: describeIdentity(identity) });
    // The roster (the nodes and their addresses) is the leader's, because this node may lag.
    const nodes = state.nodes.map((node) => {
      return { ...node, address: node.address ?? book.addressOf(node.pid) };
    });
    return {
      clusterId,
      offer,
      certificate,
      authorityCertificate: trusted.map((each) => each.certificate).join(''),
      roster: { idx: serial, lastPid: state.lastPid, nodes },
      node: offer.role === 'node' ? { pid, authorityKey: authority.privateKey, timing } : undefined,
    };
  }

  /** Makes the next call read the authority's files again. */
  forgetAuthority(): void {
    this.#authority = undefined;
  }

  #readState(): Promise<AccessState> {
    const { requests, mayRotate } = this.#options;
    return mayRotate() ? requests.readAuthority() : requests.readState();
  }

  /** A new node must be able to dial every member that stays. */
  #requireAddresses(replaces: number | undefined): void {
    const { replica, book } = this.#options;
    const hidden = replica.configuration?.members.find((member) => {
      return member !== replaces && book.addressOf(member) === undefined;
    });
    if (hidden === undefined) return;
    const message = `node ${hidden} has announced no address: set listen under [network] in its config/node${hidden}.toml, and restart it`;
    throw new OmnikvError('OMNIKV_INVALID_CONFIG', message);
  }

  /** The addresses of some members, starting with this node if it has one. Throws if none has. */
  #seeds(except: number | undefined): readonly TcpEndpoint[] {
    const { pid, replica, book } = this.#options;
    const others = (replica.configuration?.members ?? []).filter((member) => {
      return member !== pid && member !== except;
    });
    const addresses = [pid, ...others].flatMap((member) => book.addressOf(member) ?? []);
    if (addresses.length > 0) {
      return addresses.slice(0, MAX_INVITATION_SEEDS).map((address) => parseTcpEndpoint(address));
    }
    throw new OmnikvError(
      'OMNIKV_INVALID_CONFIG',
      'no node accepts connections from other hosts: set listen under [network] in config/nodeN.toml, and restart the node',
    );
  }

  /** The key is read once, because every handshake of an unknown caller needs it. */
  #readAuthority(): Authority {
    return (this.#authority ??= this.#options.readAuthority());
  }
}
