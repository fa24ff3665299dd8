/**
 * Keeps one node's files in the phase of the rotation that its log has reached, and confirms the
 * phase once they are durable and in use.
 *
 * Serving never waits for this. A node that cannot fetch a key, write a file or sign keeps the
 * credentials that it has, reports the problem, and holds up only the next step (N42).
 */

import { dirname } from 'node:path';

import { AssertionError } from '../../../core/base/assert.ts';
import { OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { isAuthorityName } from '../../../core/base/identity.ts';
import { ROTATION_RETRY_MS } from '../../../core/base/limits.ts';
import {
  readText,
  replaceText,
  type Authority,
  type AuthorityDirectory,
} from '../certificates/index.ts';
import type {
  FileSystem,
  Logger,
  Scheduler,
  Timer,
} from '../../../core/base/platform/ports/index.ts';
import type { AccessState } from '../../../core/store/kv/model/access.ts';
import {
  presentedIn,
  trustedIn,
  type Phase,
  type PublicAuthority,
} from '../../../core/store/kv/model/authority.ts';
import type { AuthorityStep } from '../../../core/store/kv/operations/authority.ts';

/** The cryptography of a rotation. Everything is PEM. */
export interface Signer {
  keyIdOf(privateKey: string): string;
  /** The name of the authority that signed the certificate in a node's file. */
  issuerOf(nodeFile: string): string;
  /** Returns a node's file with a new key, because a copy of the directory has the old one. */
  reissue(authority: Authority, nodeFile: string): Promise<string>;
}

export interface AuthorityKeeperOptions {
  readonly pid: number;
  readonly directory: AuthorityDirectory;
  /** The path of the node's key and certificate. A node that has never opened a port has none. */
  readonly nodeFile: string;
  readonly fileSystem: FileSystem;
  readonly signer: Signer;
  /** The access state that this node has applied. */
  readonly state: () => AccessState;
  /** Runs `work` while no other node changes the directory. */
  readonly locked: <Result>(work: () => Result) => Promise<Result>;
  /** Asks another node for the key of an authority. Resolves to undefined if it gives none. */
  readonly fetchKey: (from: number, id: string) => Promise<string | undefined>;
  /** Called before the node's certificate is replaced, which waits for as long as this throws. */
  readonly beforeReissue?: () => void;
  /** Makes the node use its files. Throws if it cannot. */
  readonly activate: () => void;
  /** Why the Redis gateway of this directory does not present this authority yet, if it should. */
  readonly whyGatewayLags: (presented: PublicAuthority) => string | undefined;
  readonly propose: (step: AuthorityStep) => Promise<unknown>;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

export class AuthorityKeeper {
  /** Why the node has not reached its phase, while it retries. */
  problem: string | undefined;
  readonly #options: AuthorityKeeperOptions;
  #recorded: Phase | undefined;
  /** The index of the last phase that this process has completed. */
  #completedIdx = 0;
  #hasKeys = false;
  #timer: Timer | undefined;
  #isRunning = false;
  #isBusy = false;

  constructor(options: AuthorityKeeperOptions) {
    this.#options = options;
    try {
      this.#recorded = options.directory.readPhase();
    } catch (error) {
      this.#report(error);
    }
  }

  /** The latest phase that this node knows of, from its log or its directory. */
  get phase(): Phase | undefined {
    const logged = this.#ownState()?.authority?.phase;
    return (logged?.idx ?? 0) > (this.#recorded?.idx ?? 0) ? logged : this.#recorded;
  }

  /** A node must not replace the last holder of a key before it has that key itself. */
  get lacksKey(): boolean {
    return this.#options.state().authority?.rotation?.isReady === true && !this.#hasKeys;
  }

  start(): void {
    this.#isRunning = true;
    this.poll();
  }

  stop(): void {
    this.#isRunning = false;
    this.#timer?.cancel();
  }

  /** Call this when the access state has changed, but never from inside a turn of the replica. */
  poll(): void {
    if (!this.#isRunning || this.#isBusy) return;
    const { phase } = this;
    if (phase === undefined) return;
    if (phase.idx === this.#completedIdx && !this.#mustConfirm(phase)) {
      // A confirmation that timed out may have taken effect all the same.
      this.problem = undefined;
      return;
    }
    this.#isBusy = true;
    this.#timer?.cancel();
    void this.#complete(phase)
      .then(
        () => (this.problem = undefined),
        (error: unknown) => this.#report(error),
      )
      .then(() => {
        this.#isBusy = false;
        if (!this.#isRunning) return;
        this.#timer = this.#options.scheduler.after(ROTATION_RETRY_MS, () => this.poll());
      });
  }

  /** A node that joins replays the phases from before its time, which its files are already past. */
  #ownState(): AccessState | undefined {
    const state = this.#options.state();
    return state.nodes.some(({ pid }) => pid === this.#options.pid) ? state : undefined;
  }

  #mustConfirm({ idx }: Phase): boolean {
    const authority = this.#ownState()?.authority;
    return authority?.phase?.idx === idx && !authority.confirmed.includes(this.#options.pid);
  }

  async #complete(wanted: Phase): Promise<void> {
    const { pid, activate, whyGatewayLags, propose, logger } = this.#options;
    let phase = wanted;
    if (phase.idx !== this.#completedIdx) {
      phase = await this.#enter(phase);
      activate();
      await this.#fetchKeys(phase);
      phase = await this.#enter(phase);
      await this.#reissue(phase);
      activate();
      const lag = whyGatewayLags(presentedIn(phase));
      if (lag !== undefined) throw new OmnikvError('OMNIKV_ROTATION_PENDING', lag);
      // Another node of this directory may have moved the files on, to keys that are still missing.
      if (phase.idx !== wanted.idx) return;
      this.#completedIdx = phase.idx;
      logger.info('authority-phase', { phase: phase.name, presents: presentedIn(phase).name });
    }
    if (this.#mustConfirm(phase)) await propose({ kind: 'confirm', phaseIdx: phase.idx, pid });
  }

  async #enter(phase: Phase): Promise<Phase> {
    const { directory, locked } = this.#options;
    return (this.#recorded = await locked(() => directory.enter(phase)));
  }

  async #fetchKeys(phase: Phase): Promise<void> {
    const { directory, locked } = this.#options;
    const missing = trustedIn(phase).filter(({ id }) => directory.keyOf(id) === undefined);
    this.#hasKeys = missing.length === 0;
    for (const authority of missing) {
      const key = await this.#fetchKey(authority);
      await locked(() => directory.storeKey(key));
    }
    this.#hasKeys = true;
  }

  async #fetchKey({ id, name }: PublicAuthority): Promise<string> {
    const { pid, state, fetchKey, signer } = this.#options;
    const peers = state().nodes.filter((node) => node.pid !== pid);
    const asked = peers.map(async (peer) => {
      const key = await fetchKey(peer.pid, id);
      if (key !== undefined && signer.keyIdOf(key) === id) return key;
      throw new Error(`node ${peer.pid} gave no key`);
    });
    return await Promise.any(asked).catch(() => {
      const message = `no node that answers has the key of the authority "${name}"`;
      throw new OmnikvError('OMNIKV_ROTATION_PENDING', message);
    });
  }

  async #reissue(phase: Phase): Promise<void> {
    const { directory, nodeFile, fileSystem, signer } = this.#options;
    const old = readText(fileSystem, nodeFile);
    if (old === undefined) return;
    const { id, name, certificate } = presentedIn(phase);
    const issuer = signer.issuerOf(old);
    const privateKey = directory.keyOf(id);
    if (issuer !== name && isAuthorityName(issuer) && privateKey !== undefined) {
      const renewed = await signer.reissue({ certificate, privateKey }, old);
      // A stopped node has given up its data directory.
      if (!this.#isRunning) throw new OmnikvError('OMNIKV_SHUTTING_DOWN', 'the node is stopping');
      this.#options.beforeReissue?.();
      replaceText(fileSystem, nodeFile, renewed);
    }
    // An earlier process may have died between the rename and its sync.
    fileSystem.syncDirectory(dirname(nodeFile));
  }

  #report(error: unknown): void {
    if (error instanceof AssertionError) throw error;
    const problem = reasonOf(error);
    if (problem !== this.problem) this.#options.logger.info('authority-waits', { problem });
    this.problem = problem;
  }
}
