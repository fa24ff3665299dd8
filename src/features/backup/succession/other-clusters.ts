/** Connects the search for successors, predecessors, siblings and abandoned halves to a node's port and files. */

import { formatEndpoint } from '../../../core/base/endpoint.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import type { Credentials } from '../../../core/transport/credentials.ts';
import { describeAuthority, readNodeCredentials } from '../../hosts/certificates/index.ts';
import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import { nodeFileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { nodeScheduler } from '../../../core/base/platform/node/node-scheduler.ts';
import type { NodeContext } from '../../../core/node/server/node-feature.ts';
import type { HostsPart } from '../../hosts/node/hosts-part.ts';
import type { NodeNetwork } from '../../hosts/node/node-network.ts';
import { offerByCertificate, PORT_SERVICES } from '../../hosts/port-services/index.ts';
import type { CallService, NodeAnswer, NodeCall } from '../../hosts/port/node-service.ts';
import { predecessorsOf, type Predecessor } from '../../../core/store/kv/predecessors.ts';
import type { Rival, Sibling } from '../../../core/store/wire/node-conditions.ts';
import { AbandonedHalves } from './abandoned-halves.ts';
import {
  FormerCertificates,
  hintOf,
  withNames,
  type NamedCredentials,
} from './former-certificates.ts';
import { Retirement } from './retirement.ts';
import { Siblings } from './siblings.ts';
import { Succession } from './succession.ts';

export class OtherClusters {
  readonly services: readonly CallService[];
  readonly #node: NodeContext;
  readonly #hosts: HostsPart;
  readonly #network: NodeNetwork;
  /** The address that this node advertises. */
  readonly #address: string;
  readonly #retirement: Retirement;
  readonly #former: FormerCertificates;
  readonly #succession: Succession;
  readonly #halves: AbandonedHalves;
  readonly #siblings: Siblings;

  /** The node must have a port. */
  constructor(node: NodeContext, hosts: HostsPart, gatewayCount: () => number) {
    const { clusterId, layout, pid, config, stateMachine, replica, links, logger } = node;
    const { audit, socketServer } = node.host;
    const { access, damaged } = hosts;
    const retirement = new Retirement({ fileSystem: nodeFileSystem, layout, pid, logger });
    this.#node = node;
    this.#hosts = hosts;
    this.#network = hosts.network!;
    this.#address = formatEndpoint(config.network!.advertise);
    this.#retirement = retirement;
    const ports = {
      clusterId,
      address: this.#address,
      clock: nodeClock,
      wallMs: () => Date.now(),
      scheduler: nodeScheduler,
      logger,
      predecessors: () => this.#predecessors(),
      memberAddresses: () => access.loggedMembers().map(({ address }) => address),
    };
    this.#former = new FormerCertificates(
      nodeFileSystem,
      layout.formerCertificatesFile(pid),
      logger,
    );
    this.#succession = new Succession({
      ...ports,
      members: () => access.loggedMembers(),
      isCut: (peer) => links.faultTo(peer)?.isCut === true,
      isRemote: (peer) => access.endpointOf(peer) !== undefined,
      isTaken: (peer) => links.failedDial(peer)?.isUntrusted === true,
      ignored: retirement.ignored,
      steadyForMs: () => node.quorum.steadyForMs,
      onRetiring: (successor) => {
        retirement.store(successor);
        // The memory may have writes that the successor lacks, and a backup must still connect.
        if (damaged.withdraw()) return;
        links.close();
        socketServer.stopAccepting();
        replica.refuseNew();
      },
      onRetired: (successor) => {
        const error = retirement.errorFor(successor);
        if (damaged.isWithdrawn) logger.error('retired', { reason: error.message });
        else node.process.fail(error);
      },
      call: (address, requestFor) => this.#call('succession', address, requestFor),
    });
    this.#halves = new AbandonedHalves({
      ...ports,
      pid,
      configuration: () => replica.configuration,
      abandoned: () => retirement.abandoned,
      call: ({ address, issuer }, requestFor) => {
        const former = this.#former.entries.find((each) => each.issuer === issuer);
        return this.#call('abandonment', address, requestFor, former);
      },
    });
    this.#siblings = new Siblings({
      ...ports,
      gatewayCount,
      appliedIdx: () => stateMachine.appliedIdx,
      call: async (address, { contact }, requestFor) => {
        const names = contact?.authorities.map((each) => describeAuthority(each).name);
        const held = [this.#own, ...this.#former.entries];
        const known = held.find(({ issuer }) => names?.includes(issuer));
        return known && (await this.#call('siblings', address, requestFor, known));
      },
    });
    const forOldHosts = {
      extraAuthorities: () => this.#oldAuthorities(),
      certificateFor: (hints: readonly string[]) => this.#certificateFor(hints),
    };
    this.services = [
      offerByCertificate(PORT_SERVICES.succession, this.#succession, audit),
      offerByCertificate(PORT_SERVICES.abandonment, this.#halves, audit),
      offerByCertificate(PORT_SERVICES.siblings, this.#siblings, audit),
    ].map((service) => ({ ...service, ...forOldHosts }));
  }

  /** Resolves to whether the node may go on to serve (N36). */
  async start(): Promise<boolean> {
    if (!(await this.#succession.start())) return false;
    this.#halves.start();
    this.#siblings.start();
    return true;
  }

  stop(): void {
    this.#succession.stop();
    this.#halves.stop();
    this.#siblings.stop();
  }

  get rivals(): readonly (Rival | Sibling)[] {
    return [...this.#succession.rivals, ...this.#halves.rivals, ...this.#siblings.rivals];
  }

  /** The ids of the predecessors whose nodes dial this node's address, and believe a certificate of it. */
  get retires(): readonly string[] {
    const { stateMachine } = this.#node;
    const issuers = [this.#own, ...this.#former.entries].map(({ issuer }) => issuer);
    const retires = ({ contact }: Predecessor): boolean => {
      if (contact === undefined)
        return stateMachine.access.authority?.inheritedId !== undefined || issuers.length > 1;
      const isDialled = contact.addresses.length === 0 || contact.addresses.includes(this.#address);
      return (
        isDialled &&
        contact.authorities.some((each) => issuers.includes(describeAuthority(each).name))
      );
    };
    return this.#predecessors()
      .filter(retires)
      .map(({ clusterId }) => clusterId);
  }

  /** Remembers the other members before the log forgets their addresses. */
  onNarrowed(survivors: readonly number[]): void {
    const { issuer } = this.#own;
    const lost = this.#hosts.access.loggedMembers().filter(({ pid }) => !survivors.includes(pid));
    this.#retirement.storeAbandoned([
      ...this.#halves.watched.filter((earlier) => !lost.some(({ pid }) => pid === earlier.pid)),
      ...lost.map(({ pid, address }) => ({ pid, address, issuer, atMs: Date.now() })),
    ]);
  }

  /** Call this before a rotation replaces the node's certificate. Throws if it must be repeated. */
  keepCertificate(): void {
    const { layout, clusterId, pid, stateMachine } = this.#node;
    if (stateMachine.isLoading)
      throw new OmnikvError('OMNIKV_OVERLOADED', 'the node is still loading its data');
    const inheritedId =
      this.#predecessors().length > 0 ? stateMachine.access.authority?.inheritedId : undefined;
    const { watched } = this.#halves;
    if (inheritedId === undefined && watched.length === 0) return;
    const credentials = readNodeCredentials(layout, clusterId, pid);
    const { issuer } = withNames(credentials);
    const signer = credentials
      .pem()
      .ca.map(describeAuthority)
      .find(({ name }) => name === issuer);
    const isInherited = inheritedId !== undefined && signer?.id === inheritedId;
    if (isInherited || watched.some((member) => member.issuer === issuer))
      this.#former.keep(credentials);
  }

  #call(
    service: keyof typeof PORT_SERVICES,
    address: string,
    requestFor: NodeCall['requestFor'],
    { credentials, hints } = this.#own,
  ): Promise<NodeAnswer | undefined> {
    const call = { protocol: PORT_SERVICES[service].name, requestFor, hints, asksUntrusted: true };
    return this.#network.call(address, call, credentials);
  }

  get #own(): NamedCredentials {
    return withNames(this.#network.credentials!);
  }

  #predecessors(): readonly Predecessor[] {
    return predecessorsOf(this.#node.stateMachine.store.redis);
  }

  #oldAuthorities(): readonly string[] {
    const recorded = this.#predecessors().flatMap(({ contact }) => contact?.authorities ?? []);
    const kept = this.#former.entries.flatMap(({ credentials }) => credentials.pem().ca);
    return [...new Set([...recorded, ...kept])];
  }

  #certificateFor(hints: readonly string[]): Credentials | undefined {
    const { entries } = this.#former;
    // A restored backup can be of any age, and the nodes that it replaces must stop taking writes.
    // Those of 0.6.0 send no hint, and trust the authority that the restore has kept.
    if (hints.length === 0)
      return this.#predecessors().length > 0 ? entries[0]?.credentials : undefined;
    if (hints.includes(hintOf(this.#own.issuer))) return undefined;
    return entries.find(({ issuer }) => hints.includes(hintOf(issuer)))?.credentials;
  }
}
