/**
 * The hosts' part of a node: its port and the services on it, the callers that it accepts, the
 * rotation of the authority, and its replacement after damage.
 */

import { formatEndpoint } from '../../../core/base/endpoint.ts';
import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import { nodeScheduler } from '../../../core/base/platform/node/node-scheduler.ts';
import type { RequestHandlers } from '../../../core/node/server/client-service.ts';
import type { Exposition } from '../../../core/node/server/exposition.ts';
import type {
  NodeContext,
  NodePart,
  RemoteAccess,
  StatusView,
} from '../../../core/node/server/node-feature.ts';
import type { ServerReplyBody } from '../../../core/store/wire/client-messages.ts';
import type { NodeCondition } from '../../../core/store/wire/node-conditions.ts';
import type { GatewayReport, NodeStatus } from '../../../core/store/wire/node-status.ts';
import { DamageService } from '../access/damage-service.ts';
import { admitByAddress } from '../access/founding-admission.ts';
import { FoundingService } from '../access/founding-service.ts';
import { NodeAccess } from '../access/node-access.ts';
import { refusalOf } from '../access/own-requests.ts';
import { PeerSearch } from '../access/peer-search.ts';
import { NodeAuthority } from '../authority/node-authority.ts';
import { findIssuer } from '../certificates/index.ts';
import { keyOfToken, REPEATED_DAMAGE_MS } from '../founding/index.ts';
import { offerByKey, PORT_SERVICES, withToken } from '../port-services/index.ts';
import type { CallService } from '../port/node-service.ts';
import { DamagedNode } from './damaged-node.ts';
import { InstallationWatch } from './installation-watch.ts';
import { causeOfLockout, Lockouts } from './lockouts.ts';
import { NodeNetwork } from './node-network.ts';

/** What a later feature adds to the node's port. */
export interface PortUser {
  readonly services: readonly CallService[];
  /** Called before a rotation replaces the node's certificate, which waits for as long as this throws. */
  keepCertificate(): void;
}

export class HostsPart implements NodePart {
  readonly access: NodeAccess;
  readonly damaged: DamagedNode;
  /** Undefined if the node opens no port. */
  readonly network: NodeNetwork | undefined;
  readonly remote: RemoteAccess;
  readonly #node: NodeContext;
  readonly #authority: NodeAuthority;
  readonly #search: PeerSearch | undefined;
  /** Undefined unless the node was started with `omnikv run --members`. */
  readonly #damageService: DamageService | undefined;
  readonly #installation: InstallationWatch;
  readonly #lockouts = new Lockouts(nodeClock);
  readonly #portUsers: PortUser[] = [];

  readonly handlers: RequestHandlers = {
    invite: (invitation) =>
      this.access.invitations
        .create(invitation)
        .then((invited) => ({ kind: 'invited', ...invited }) as const, asRefused),
    rotateAuthority: ({ phaseIdx }) =>
      this.#authority.rotate(phaseIdx).then(() => ({ kind: 'pong' }) as const, asRefused),
    renewalStatus: (_body, { serial }) => this.#authority.renewalStatus(serial),
  };

  /** `gatewayReport` tells of the gateway of the node's directory, whose certificate a rotation replaces. */
  constructor(node: NodeContext, gatewayReport: () => GatewayReport | undefined) {
    const { config, stateMachine, links, logger } = node;
    const { audit, socketServer } = node.host;
    const { members } = node.args;
    const lockouts = this.#lockouts;
    const credentials = () => this.network?.credentials;
    this.#node = node;
    this.#installation = new InstallationWatch({
      find: findIssuer,
      scheduler: nodeScheduler,
      logger,
    });
    this.#authority = new NodeAuthority(node, {
      network: () => this.network,
      addressOf: (peer) => {
        const endpoint = this.access.endpointOf(peer);
        return endpoint && formatEndpoint(endpoint);
      },
      gatewayReport,
      beforeReissue: () => this.#portUsers.forEach((user) => user.keepCertificate()),
      onFilesChanged: (hasLostTrust) => {
        this.access.invitations.forgetAuthority();
        if (!hasLostTrust) return;
        socketServer.recheck();
        // The gate sees only inbound connections, and the old authority admitted outbound ones too.
        for (const { pid } of this.access.loggedMembers())
          if (this.access.endpointOf(pid) !== undefined) links.reset(pid);
      },
    });
    const access = new NodeAccess(node, {
      admission: members && admitByAddress(members),
      issuerGate: (caller) => this.#authority.gate(caller),
      lacksKey: () => this.#authority.keeper.lacksKey,
      onChange: () => {
        socketServer.recheck();
        nodeScheduler.defer(() => this.#authority.keeper.poll());
      },
    });
    this.access = access;
    this.damaged = new DamagedNode(node, access, credentials);

    const founding = members && new FoundingService(node, access, members);
    const pskServices = [offerByKey(PORT_SERVICES.redemption, access.invitations, audit)];
    if (founding !== undefined) {
      const offer = withToken(keyOfToken(node.token ?? ''), audit);
      this.#damageService = new DamageService(node, access, founding);
      pskServices.push(
        offer(PORT_SERVICES.founding, founding),
        offer(PORT_SERVICES.enrolment, access.enrolmentService()),
        offer(PORT_SERVICES.damage, this.#damageService),
      );
    }
    if (config.network !== undefined) {
      this.#search = new PeerSearch(node, access, credentials);
      this.network = new NodeNetwork(node, {
        config: config.network,
        pskServices,
        callServices: () => [this.#authority, ...this.#portUsers].flatMap((each) => each.services),
        routeTo: (pid, caller) => access.routeTo(pid, caller),
        onLockedOut: (caller, { detail, claimed }) =>
          lockouts.record(caller, detail, causeOfLockout(claimed, stateMachine), claimed),
        onAccepted: (identity) => lockouts.noteAccepted(identity),
      });
    }
    this.remote = {
      endpointOf: (peer) => access.endpointOf(peer),
      credentials,
      gate: (caller) => {
        const decision = access.gate(caller);
        lockouts.noteDecision(caller, decision);
        return decision;
      },
      onOutdatedClient: (...rejected) => lockouts.noteOutdated(...rejected),
      checkNextMembers: (next) => access.checkNextMembers(next),
      onTurnEnd: () => access.onTurnEnd(),
      onAnnouncement: (from, body) => access.receiveAnnouncement(from, body),
      members: () => access.members(),
      whyWaiting: () => founding?.whyWaiting,
      listen: async () => await this.network?.listen(),
      close: () => this.network?.close(),
    };
  }

  /** Call this before the node starts. */
  sharePortWith(user: PortUser): void {
    this.#portUsers.push(user);
  }

  async open(): Promise<void> {
    await this.network?.loadCredentials();
  }

  start(): void {
    const { gateway, replacer, fail } = this.#node.process;
    this.#search?.start();
    this.damaged.start();
    this.#authority.keeper.start();
    if (this.network !== undefined || gateway !== undefined) this.#installation.start();
    if (replacer !== undefined) this.damaged.endWhenReplaced(replacer).catch(fail);
  }

  /** Reads the certificate files again, for new connections. */
  reload(): void {
    this.network?.reload();
  }

  stop(): void {
    this.#installation.stop();
    this.#search?.stop();
    this.damaged.stop();
    this.#authority.keeper.stop();
  }

  get saved(): Promise<void> {
    return this.access.saved;
  }

  onPeerUp(peer: number): void {
    this.access.linkUp(peer);
  }

  status(): Partial<NodeStatus> {
    return {
      whyNotListening: this.network?.whyWaiting,
      damagedPeers: this.#damageService?.damagedPeers,
      authority: this.#authority.status(),
    };
  }

  conditions({ seesAll }: StatusView): NodeCondition[] {
    const reason = this.network?.whyWaiting;
    const { problem } = this.#installation;
    const ageMs = Math.abs(Date.now() - (this.#node.args.replacedAtMs ?? -Infinity));
    const conditions: NodeCondition[] = [];
    if (reason !== undefined) conditions.push({ kind: 'notListening', reason });
    if (problem !== undefined) conditions.push({ kind: 'installationGone', reason: problem });
    if (ageMs < REPEATED_DAMAGE_MS) conditions.push({ kind: 'replacedItself', ageMs });
    for (const pid of this.#damageService?.damagedPeers ?? [])
      conditions.push({ kind: 'damagedPeer', pid });
    for (const lockout of seesAll ? this.#lockouts.list() : [])
      conditions.push({ kind: 'lockedOut', ...lockout });
    return conditions;
  }

  writeMetrics(out: Exposition): void {
    out.counter(
      'omnikv_tls_handshakes_failed_total',
      'Connections to the TCP port that ended without a valid certificate or key.',
      Object.entries(this.network?.counters() ?? {}).map(([reason, count]) => [{ reason }, count]),
    );
    out.gauge(
      'omnikv_self_replacement_timestamp_seconds',
      'When this node replaced a damaged one in its directory, or 0.',
      (this.#node.args.replacedAtMs ?? 0) / 1_000,
    );
    out.gauge(
      'omnikv_locked_out_clients',
      'Callers whose certificates this node keeps rejecting.',
      this.#lockouts.list().length,
    );
    if (!this.#node.isCurrent()) return;
    const { formerKeyHolders = [], isInherited, rotation } = this.#authority.status() ?? {};
    out.gauge(
      'omnikv_former_host_has_key',
      "Whether a host that has left the cluster had the authority's key.",
      isInherited === true ||
        formerKeyHolders.length + (rotation?.formerKeyHolders.length ?? 0) > 0,
    );
  }
}

function asRefused(error: unknown): ServerReplyBody {
  return { kind: 'refused', ...refusalOf(error) };
}
