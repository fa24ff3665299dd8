/**
 * Connects a node to the replicated access state: which callers it accepts, where it dials its
 * peers, and the requests and announcements that change the state. In a cluster that does not use
 * the network, it only answers `members`.
 */

import { existsSync } from 'node:fs';

import { readAuthority } from '../certificates/index.ts';
import { encodeAddressesFile, readAddressesFile } from '../../../core/config/addresses-file.ts';
import { formatEndpoint, readTcpEndpoint, type TcpEndpoint } from '../../../core/base/endpoint.ts';
import type { Caller, Identity } from '../../../core/base/identity.ts';
import { isRemoved, NO_ACCESS, type AccessState } from '../../../core/store/kv/model/access.ts';
import { OPERATOR_LEVEL } from '../../../core/store/kv/model/format-constants.ts';
import { ROSTER_POLL_MS } from '../../../core/base/limits.ts';
import { CacheWriter } from '../../../core/base/platform/cache-writer.ts';
import { nodeAsyncFiles } from '../../../core/base/platform/node/node-async-files.ts';
import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import { nodeFileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { nodeRandom } from '../../../core/base/platform/node/node-random.ts';
import { nodeScheduler } from '../../../core/base/platform/node/node-scheduler.ts';
import type { Refusal } from '../../../core/node/replica/requests/request.ts';
import type { NodeContext } from '../../../core/node/server/node-feature.ts';
import type { GateDecision } from '../../../core/transport/access-gate.ts';
import { LogThrottle } from '../../../core/transport/log-throttle.ts';
import { decodeAnnouncement, encodeAnnouncement } from './announcement-codec.ts';
import type { MemberAddress } from '../../../core/store/wire/client-messages.ts';
import type { AnswerTo } from '../../../core/store/wire/requests.ts';
import { AddressBook } from './address-book.ts';
import { EnrolmentService } from './enrolment-service.ts';
import { Invitations } from './invitations.ts';
import { OwnRequests } from './own-requests.ts';
import { checkReservedIds } from './reserved-ids.ts';
import { RosterKeeper } from './roster-keeper.ts';
import { admitInOrder, type AdmissionPolicy } from './roster-plan.ts';

export interface NodeAccessOptions {
  /** Decides when invited nodes enter, and which members they replace. Default: `admitInOrder`. */
  readonly admission?: AdmissionPolicy | undefined;
  /** The check of the authority behind a caller's certificate. */
  readonly issuerGate: (caller: Caller) => GateDecision;
  /** Whether this node still has to fetch a key of a rotation. */
  readonly lacksKey: () => boolean;
  /** Called when `gate` may decide differently about a caller that is connected. */
  readonly onChange: () => void;
}

export class NodeAccess {
  readonly invitations: Invitations;
  readonly #requests: OwnRequests;
  readonly #node: NodeContext;
  readonly #options: NodeAccessOptions;
  readonly #book: AddressBook;
  readonly #writer: CacheWriter;
  readonly #keeper: RosterKeeper;
  #state: AccessState = NO_ACCESS;
  #usesNetwork: boolean;
  #polledAtMs = -Infinity;

  constructor(node: NodeContext, options: NodeAccessOptions) {
    const { layout, clusterId, config, replica, stateMachine, links, logger } = node;
    const { pid, electionTickTimeout, resendMessageTickTimeout, flushBatchTickTimeout } =
      config.omniPaxos;
    const { tickMs, network } = config;
    const address = network && formatEndpoint(network.advertise);
    const cached = readAddressesFile(nodeFileSystem, layout.addressesFile(pid));
    this.#writer = new CacheWriter({
      files: nodeAsyncFiles,
      path: layout.addressesFile(pid),
      logger,
      failureEvent: 'addresses-not-saved',
    });
    const book = new AddressBook({ pid, address }, cached, (roster) =>
      this.#writer.save(encodeAddressesFile(roster)),
    );
    const requests = new OwnRequests(replica, nodeRandom);
    this.#options = options;
    this.#node = node;
    this.#requests = requests;
    this.#book = book;
    this.#usesNetwork = address !== undefined;
    this.#keeper = new RosterKeeper({
      pid,
      address,
      replica,
      stateMachine,
      book,
      requests,
      lacksKey: options.lacksKey,
      policy: options.admission ?? admitInOrder,
      send: (to, announcement) => {
        if (links.versionOf(to) !== undefined) links.send(to, encodeAnnouncement(announcement));
      },
      clock: nodeClock,
      logger,
    });
    this.invitations = new Invitations({
      pid,
      clusterId,
      replica,
      requests,
      book,
      mayRotate: () => stateMachine.level >= OPERATOR_LEVEL,
      readAuthority: () => readAuthority(layout),
      localPids: () => layout.pids(),
      timing: { tickMs, electionTickTimeout, resendMessageTickTimeout, flushBatchTickTimeout },
      wallMs: () => Date.now(),
      logger,
      warnings: new LogThrottle(logger, nodeClock),
    });
  }

  /** Creates the service at which a holder of the token gets a credential. */
  enrolmentService(): EnrolmentService {
    const { invitations } = this;
    return new EnrolmentService({ requests: this.#requests, invitations, random: nodeRandom });
  }

  /** Reads the leader's access state, linearizably. */
  readState(): Promise<AccessState> {
    return this.#requests.readState();
  }

  /** Whether the cluster decides an entry now. */
  probe(): Promise<boolean> {
    return this.#requests.probe(this.#node.replica.configuration?.members ?? []);
  }

  /** Resolves when `addresses.json` is no longer being written. */
  get saved(): Promise<void> {
    return this.#writer.saved;
  }

  /**
   * Undefined for a node in this directory, which has a Unix socket, for one with no valid known
   * address, and for every node if this one opens no port.
   */
  endpointOf(pid: number): TcpEndpoint | undefined {
    const { config, layout } = this.#node;
    const address = config.network && this.#book.dialAddressOf(pid);
    if (address === undefined || existsSync(layout.nodeDataDirectory(pid))) return undefined;
    const endpoint = readTcpEndpoint(address);
    return typeof endpoint === 'string' ? undefined : endpoint;
  }

  /** Where a connection of this caller to another node is forwarded to, if anywhere (N30). */
  routeTo(pid: number, caller: Identity): TcpEndpoint | undefined {
    const isAccepted = this.gate({ ...caller, isLocal: false }) === 'accept';
    const address = isAccepted ? this.#book.dialAddressOf(pid) : undefined;
    const endpoint = address === undefined ? undefined : readTcpEndpoint(address);
    return typeof endpoint === 'string' ? undefined : endpoint;
  }

  /** This node's own address, and those at which it dials the others. */
  knownAddresses(): readonly string[] {
    return this.#book.roster.nodes.flatMap(({ pid }) => this.#book.dialAddressOf(pid) ?? []);
  }

  /** The other members that have an address in the log, which may differ from the dialled one. */
  loggedMembers(): readonly { readonly pid: number; readonly address: string }[] {
    return this.#book.roster.nodes.flatMap(({ pid, address, standing }) => {
      return pid === this.#node.pid || address === undefined || standing !== 'member'
        ? []
        : { pid, address };
    });
  }

  /** Dials the peer at this address, until the peer or the log names another. */
  found(peer: number, address: string): void {
    if (this.#book.dialAddressOf(peer) === address) return;
    this.#node.logger.info('peer-found', { peer, address });
    this.#book.found(peer, address);
    this.#node.links.addressChanged(peer);
  }

  /** A node with an unknown higher id is accepted, because this one may have missed its arrival. */
  gate(caller: Caller): GateDecision {
    const decision = this.#gateByName(caller);
    return decision === 'accept' ? this.#options.issuerGate(caller) : decision;
  }

  #gateByName(caller: Caller): GateDecision {
    const { replica } = this.#node;
    if (caller.role === 'node') {
      const isMember = replica.configuration?.members.includes(caller.pid) === true;
      return !isMember && isRemoved(this.#book.roster, caller.pid) ? 'removed' : 'accept';
    }
    if (caller.isLocal) return 'accept';
    const grant = replica.grantOf(caller.serial);
    if (grant === 'later') return 'tryAgain';
    const isGranted =
      grant !== 'revoked' && grant.name === caller.name && grant.role === caller.role;
    return isGranted ? 'accept' : 'revoked';
  }

  members(): AnswerTo<'members'> {
    const { configuration, appliedIdx, leaderHint } = this.#node.replica;
    const { members = [], lastPid = 0 } = configuration ?? {};
    const { roster } = this.#book;
    // Either the roster (the replicated list of nodes and addresses) or the configuration may be
    // the more recent one.
    const listed = new Map<number, boolean>();
    for (const { pid, standing } of roster.nodes) {
      if (pid > lastPid) listed.set(pid, standing !== 'member');
    }
    for (const pid of members) if (!isRemoved(roster, pid)) listed.set(pid, false);
    const list = Array.from(listed, ([pid, isJoining]): MemberAddress => {
      return { pid, address: this.#book.addressOf(pid), isJoining };
    });
    const idx = Math.max(appliedIdx, roster.idx);
    return {
      kind: 'members',
      idx,
      leader: leaderHint,
      members: list.sort((a, b) => a.pid - b.pid),
    };
  }

  checkNextMembers(members: readonly number[]): Refusal | undefined {
    const { replica, stateMachine } = this.#node;
    const { isServing, decidedIdx } = replica.status();
    return checkReservedIds(members, {
      state: this.#state,
      members: replica.configuration?.members ?? [],
      isServing,
      hasAppliedAll: stateMachine.appliedIdx >= decidedIdx && this.#state === stateMachine.access,
      leader: replica.leaderHint,
    });
  }

  linkUp(peer: number): void {
    this.#keeper.greet(peer);
  }

  receiveAnnouncement(from: number, body: Uint8Array): void {
    const decoded = decodeAnnouncement(body);
    if (!decoded.ok) {
      this.#node.links.rejectFrame(from, decoded.error.reason);
      return;
    }
    this.#usesNetwork = true;
    const hasMoved = this.#book.dialAddressOf(from) !== decoded.value.address;
    this.#keeper.receive(from, decoded.value);
    if (hasMoved) this.#node.links.addressChanged(from);
    this.#schedulePoll();
  }

  /** Called at the end of each turn, in which the replica handles one batch of input. */
  onTurnEnd(): void {
    const { stateMachine, replica } = this.#node;
    const { access, appliedIdx, isLoading } = stateMachine;
    if (access !== this.#state && !isLoading && appliedIdx === replica.appliedIdx) {
      this.#state = access;
      // Redis users alone need no roster.
      this.#usesNetwork ||= access.lastPid > 0 || access.invitations.length > 0;
      this.#book.update(access, appliedIdx);
      this.#polledAtMs = -Infinity;
      this.#options.onChange();
    }
    if (this.#usesNetwork) this.#schedulePoll();
  }

  #schedulePoll(): void {
    const nowMs = nodeClock.nowMs();
    if (nowMs - this.#polledAtMs < ROSTER_POLL_MS) return;
    this.#polledAtMs = nowMs;
    // The keeper calls the replica, which must not happen inside a turn.
    nodeScheduler.defer(() => this.#keeper.poll());
  }
}
