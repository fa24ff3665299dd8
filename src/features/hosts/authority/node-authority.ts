/** Connects the rotation of the authority to a node's real files, port, gateway and log. */

import { existsSync } from 'node:fs';

import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import type { Caller } from '../../../core/base/identity.ts';
import { AUTHORITY_LOCK_MS, ROTATION_RETRY_MS } from '../../../core/base/limits.ts';
import type { Credentials } from '../../../core/transport/credentials.ts';
import {
  AuthorityDirectory,
  createKey,
  createNextAuthority,
  describeAuthority,
  isOwnAuthority,
  issueCertificate,
  issuerOf,
  keyIdOf,
  readAuthority,
  readNodeCredentials,
} from '../certificates/index.ts';
import { machine } from '../../../core/base/platform/machine.ts';
import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import { nodeFileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { nodeRandom } from '../../../core/base/platform/node/node-random.ts';
import { nodeScheduler } from '../../../core/base/platform/node/node-scheduler.ts';
import { nowMs, sleep } from '../../../core/base/platform/node/real-time.ts';
import { offerByCertificate, PORT_SERVICES } from '../port-services/index.ts';
import type { GateDecision } from '../../../core/transport/access-gate.ts';
import { LogThrottle } from '../../../core/transport/log-throttle.ts';
import type { CallService, NodeAnswer, NodeCall } from '../port/node-service.ts';
import { formerHolders } from '../../../core/store/kv/execute/execute-authority.ts';
import {
  NEVER_ROTATED,
  renewalOf,
  type PublicAuthority,
} from '../../../core/store/kv/model/authority.ts';
import { OPERATOR_LEVEL } from '../../../core/store/kv/model/format-constants.ts';
import type { AuthorityStep } from '../../../core/store/kv/operations/authority.ts';
import { predecessorsOf } from '../../../core/store/kv/predecessors.ts';
import {
  isIssuedByCluster,
  type AuthorityStatus,
  type GatewayReport,
} from '../../../core/store/wire/node-status.ts';
import type { AnswerTo } from '../../../core/store/wire/requests.ts';
import type { NodeContext } from '../../../core/node/server/node-feature.ts';
import { OwnRequests } from '../access/own-requests.ts';
import { AuthorityKeeper } from './authority-keeper.ts';
import { IssuerGate, type Sighting } from './issuer-gate.ts';
import { KeyService } from './key-service.ts';
import { Renewals } from './renewals.ts';
import { SuccessorRenewals } from './successor-renewals.ts';

/** What a rotation needs of the node's port. */
interface AuthorityNetwork {
  readonly credentials: Credentials | undefined;
  call(
    address: string,
    call: Pick<NodeCall, 'protocol' | 'requestFor'>,
  ): Promise<NodeAnswer | undefined>;
  /** Reads the credentials again, and returns why they are unusable. */
  reload(): string | undefined;
}

export interface NodeAuthorityOptions {
  /** Undefined if the node opens no port. */
  readonly network: () => AuthorityNetwork | undefined;
  /** The address of a node on another host. */
  readonly addressOf: (pid: number) => string | undefined;
  readonly gatewayReport: () => GatewayReport | undefined;
  /** Called before a rotation replaces the node's certificate, which waits for as long as this throws. */
  readonly beforeReissue: () => void;
  /** Called when the files may have changed. `hasLostTrust` says that an authority was dropped. */
  readonly onFilesChanged: (hasLostTrust: boolean) => void;
}

const LOCK_POLL_MS = 10;

export class NodeAuthority {
  /** What the node's port offers to other nodes and to clients. */
  readonly services: readonly CallService[];
  readonly keeper: AuthorityKeeper;
  readonly #node: NodeContext;
  readonly #options: NodeAuthorityOptions;
  readonly #directory: AuthorityDirectory;
  readonly #requests: OwnRequests;
  readonly #gate: IssuerGate;
  /** The serials of the credentials about which an entry is being proposed. */
  readonly #sighted = new Set<number>();
  #rotating: Promise<void> | undefined;

  constructor(node: NodeContext, options: NodeAuthorityOptions) {
    const { layout, clusterId, pid, replica, stateMachine, logger } = node;
    const fileSystem = nodeFileSystem;
    const names = { keyIdOf, isOwnAuthority };
    const directory = new AuthorityDirectory({ layout, clusterId, fileSystem, ...names });
    const requests = new OwnRequests(replica, nodeRandom);
    const state = () => stateMachine.access;
    this.#node = node;
    this.#options = options;
    this.#directory = directory;
    this.#requests = requests;
    this.keeper = new AuthorityKeeper({
      pid,
      directory,
      nodeFile: layout.nodeCredentialsFile(pid),
      fileSystem,
      signer: {
        keyIdOf,
        issuerOf,
        reissue: async (authority) => {
          const { identity } = readNodeCredentials(layout, clusterId, pid);
          const { privateKey, publicKey } = createKey();
          return privateKey + (await issueCertificate(authority, { identity, publicKey }));
        },
      },
      state,
      locked: (work) => this.#locked(work),
      fetchKey: (from, id) => this.#fetchKey(from, id),
      beforeReissue: options.beforeReissue,
      activate: () => this.#activate(),
      whyGatewayLags: (presented) => whyGatewayLags(options.gatewayReport(), presented),
      propose: (step) => this.#propose(step),
      scheduler: nodeScheduler,
      logger,
    });
    this.#gate = new IssuerGate({
      phase: () => this.keeper.phase,
      stateMachine,
      onSighting: (sighting) => this.#report(sighting),
    });
    const { audit } = node.host;
    const warnings = new LogThrottle(logger, nodeClock);
    const configuration = () => replica.configuration;
    const successorRenewals = new SuccessorRenewals({
      clusterId,
      applied: () =>
        stateMachine.isLoading
          ? undefined
          : { access: stateMachine.access, predecessors: predecessorsOf(stateMachine.store.redis) },
      requests,
      signerFor: (current) => {
        if (current === undefined) return readAuthority(layout);
        const privateKey = directory.keyOf(current.id);
        if (privateKey !== undefined) return { certificate: current.certificate, privateKey };
        throw new OmnikvError(
          'OMNIKV_OVERLOADED',
          "this node does not have the authority's key yet",
        );
      },
      issue: issueCertificate,
    });
    this.services = [
      offerByCertificate(
        PORT_SERVICES.authorityKey,
        new KeyService({ clusterId, state, configuration, directory }),
        audit,
      ),
      offerByCertificate(
        PORT_SERVICES.renewal,
        new Renewals({ clusterId, requests, directory, warnings }),
        audit,
      ),
      offerByCertificate(PORT_SERVICES.successorRenewal, successorRenewals, audit),
    ];
  }

  gate(caller: Caller): GateDecision {
    return this.#gate.check(caller);
  }

  /** Begins a rotation, unless the phase that began at `phaseIdx` is over. A retry is harmless. */
  rotate(phaseIdx: number): Promise<void> {
    return (this.#rotating ??= this.#rotate(phaseIdx).finally(() => (this.#rotating = undefined)));
  }

  /** What a client needs to know in order to renew by itself. `serial` is that of its credential. */
  renewalStatus(serial: number | undefined): AnswerTo<'renewalStatus'> {
    const { phase, rotation } = this.#node.stateMachine.access.authority ?? {};
    const isOpen = rotation !== undefined && serial !== undefined;
    return {
      kind: 'renewalStatus',
      phaseIdx: rotation?.isReady === false ? 0 : (phase?.idx ?? 0),
      isAwaited: isOpen && renewalOf(rotation, serial)?.status !== 'renewed',
    };
  }

  status(): AuthorityStatus | undefined {
    const { access } = this.#node.stateMachine;
    const { keyHolders, rotation, inheritedId } = access.authority ?? NEVER_ROTATED;
    const { problem } = this.keeper;
    const formerKeyHolders = formerHolders(access, keyHolders);
    if ((rotation ?? problem ?? inheritedId ?? formerKeyHolders[0]) === undefined) return undefined;
    return {
      formerKeyHolders,
      isInherited: inheritedId === undefined ? undefined : true,
      rotation: rotation && {
        startedAtMs: rotation.startedAtMs,
        formerKeyHolders: formerHolders(access, rotation.nextKeyHolders),
      },
      problem,
    };
  }

  async #rotate(phaseIdx: number): Promise<void> {
    const { layout, clusterId, replica, stateMachine, logger } = this.#node;
    const requests = this.#requests;
    const { lastPid, authority } = await requests.readAuthority();
    if ((authority?.phase?.idx ?? 0) !== phaseIdx) return;
    if (stateMachine.level < OPERATOR_LEVEL) {
      const message = `a rotation needs feature level ${OPERATOR_LEVEL}, but the upgrade is not finished`;
      throw new OmnikvError('OMNIKV_UPGRADE_PENDING', message);
    }
    if (!existsSync(layout.authorityFile))
      throw new OmnikvError('OMNIKV_USAGE', 'this cluster uses no TLS, and so has no authority');
    const current =
      authority?.phase?.current ?? describeAuthority(readAuthority(layout).certificate);
    // A cluster whose only port is that of its Redis gateway has not listed its nodes yet.
    const members = replica.configuration?.members ?? [];
    if (lastPid === 0) await requests.change({ kind: 'roster', members });
    const { certificate, privateKey } = await createNextAuthority(clusterId);
    // The log must never name a key that no disk has.
    await this.#locked(() => this.#directory.storeKey(privateKey, phaseIdx));
    const next = describeAuthority(certificate);
    await this.#propose({ kind: 'rotate', phaseIdx, current, next, nowMs: Date.now() });
    logger.info('rotation-began', { authority: next.name });
  }

  #propose(step: AuthorityStep): Promise<unknown> {
    return this.#requests.change({ kind: 'authority', step });
  }

  /** Repeats the proposal until the log has accepted or denied it. */
  #report(step: Sighting): void {
    if (this.#sighted.has(step.serial)) return;
    this.#sighted.add(step.serial);
    const attempt = (): void => {
      this.#requests.attempt({ kind: 'authority', step }).then(
        () => this.#sighted.delete(step.serial),
        () => nodeScheduler.after(ROTATION_RETRY_MS, attempt).unref?.(),
      );
    };
    // The gate is also called inside a turn of the replica.
    nodeScheduler.defer(attempt);
  }

  async #locked<Result>(work: () => Result): Promise<Result> {
    const { path } = this.#directory;
    const identity = nodeFileSystem.status(path)?.identity;
    if (identity === undefined) throw new OmnikvError('OMNIKV_IO', `${path} does not exist`);
    const untilMs = nowMs() + AUTHORITY_LOCK_MS;
    for (;;) {
      const guard = await machine.guard.acquire(identity, path).catch((error: unknown) => {
        if (errorIdOf(error) !== 'OMNIKV_DATA_IN_USE') throw error;
        if (nowMs() < untilMs) return undefined;
        throw new OmnikvError('OMNIKV_IO', `another node of this directory has locked ${path}`);
      });
      try {
        if (guard !== undefined) return work();
      } finally {
        await guard?.release();
      }
      await sleep(LOCK_POLL_MS * (1 + nodeRandom.fraction()));
    }
  }

  async #fetchKey(from: number, id: string): Promise<string | undefined> {
    const address = this.#options.addressOf(from);
    const network = this.#options.network();
    if (address === undefined || network === undefined) return undefined;
    const { name, request, response } = PORT_SERVICES.authorityKey;
    const answer = await network.call(address, {
      protocol: name,
      requestFor: () => request.encode(id),
    });
    return answer && response.decode(answer.response);
  }

  #activate(): void {
    const network = this.#options.network();
    const trusted = () => network?.credentials?.pem().ca ?? [];
    const before = trusted();
    const problem = network?.reload();
    this.#options.onFilesChanged(before.some((authority) => !trusted().includes(authority)));
    if (problem !== undefined) throw new OmnikvError('OMNIKV_NO_CREDENTIALS', problem);
  }
}

function whyGatewayLags(
  report: GatewayReport | undefined,
  presented: PublicAuthority,
): string | undefined {
  if (report === undefined || !isIssuedByCluster(report)) return undefined;
  if (report.issuer === presented.name) return undefined;
  return 'the Redis gateway has not replaced its certificate yet';
}
