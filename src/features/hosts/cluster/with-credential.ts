/**
 * Runs a gateway or an archiver, and owns its credential meanwhile. It renews the credential in a
 * rotation, replaces it with the token, and starts the work afresh at a restored cluster.
 */

import { errorIdOf, OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { SUCCESSOR_WAIT_MS } from '../../../core/base/limits.ts';
import { readCredentials } from '../certificates/index.ts';
import { nowMs, sleep } from '../../../core/base/platform/node/real-time.ts';
import type { Logger } from '../../../core/base/platform/ports/index.ts';
import type { Client } from '../../../core/client/index.ts';
import { fileVersionOf } from '../../../core/cluster/directory/cluster-addresses.ts';
import { connectToCluster } from '../../../core/cluster/directory/connect-to-cluster.ts';
import { isRemote, locateCluster } from '../../../core/cluster/directory/find-cluster.ts';
import type {
  ClusterLocation,
  RemoteCluster,
} from '../../../core/cluster/directory/cluster-handle.ts';
import { removeGroupAccess } from './group-access.ts';
import type { Enrolment } from './enrol.ts';
import { keepCredential, type Contact, type Step } from '../renewal/credential-keeper.ts';
import { findSuccessor, moveToSuccessor } from '../renewal/find-successor.ts';
import { renewCredentials } from '../renewal/renew-credentials.ts';
import { isLockout, isTransient } from '../renewal/error-kinds.ts';

/** A client with the token gets its own credential, at its start and whenever it is locked out (N61). */
export type CredentialOptions = (
  | { readonly location: ClusterLocation }
  | { readonly enrolment: Enrolment }
) & {
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  readonly signal: AbortSignal;
};

/** Must stop when the signal aborts, and keep nothing that refers to the cluster. */
type Work = (cluster: ClusterLocation, signal: AbortSignal) => Promise<void>;

/** A linearizable read succeeds only with a quorum, and every role may send this one. */
const PROBE = {
  kind: 'getMany',
  keys: [],
  omitsValues: true,
  consistency: 'linearizable',
} as const;
const PROBE_TIMING = { deadlineMs: 3_000, attemptMs: 1_000, isPersistent: true };

const PROBLEMS: Readonly<Record<Step, { readonly event: string; readonly remedy?: string }>> = {
  renew: {
    event: 'credentials-not-renewed',
    remedy: 'renew it, with --print if the file is read-only: omnikv authority renew',
  },
  follow: {
    event: 'successor-not-followed',
    remedy:
      'if the cluster was restored with --keep-clients and the file is read-only, replace it with the output of omnikv authority renew --print',
  },
  enrol: { event: 'not-enrolled' },
};

const MOVED = new DOMException('the client has moved to another cluster', 'AbortError');

/** Whether the work's signal has aborted because the work is about to start again at a successor. */
export function hasMoved(signal: AbortSignal): boolean {
  return signal.reason === MOVED;
}

export async function reachesQuorum(client: Client): Promise<boolean> {
  return await client.send(PROBE, PROBE_TIMING).then(
    () => true,
    () => false,
  );
}

/** Like `reachesQuorum`, with a connection of its own. */
export async function hasQuorum(cluster: ClusterLocation): Promise<boolean> {
  const client = await connectToCluster(cluster).catch(() => undefined);
  return client !== undefined && (await reachesQuorum(client).finally(() => client.close()));
}

/**
 * Runs `work`, and again for each successor. A restore keeps sessions but may lose their last writes,
 * so no client of the old cluster is used again (N49).
 */
export async function withCredential(options: CredentialOptions, work: Work): Promise<void> {
  const { logger, signal } = options;
  let cluster =
    'location' in options ? options.location : await locateEnrolled(options.enrolment, options);
  // A process on a node's host uses that node's certificate, which the node renews.
  while (cluster !== undefined && isRemote(cluster)) {
    const next = await new Tenure(cluster, options).run(work);
    if (next !== undefined)
      logger.info('successor-followed', { from: cluster.clusterId, to: next.clusterId });
    cluster = signal.aborted ? undefined : next;
  }
  if (cluster !== undefined) await work(cluster, signal);
}

async function locateEnrolled(
  enrolment: Enrolment,
  { logger, signal }: CredentialOptions,
): Promise<ClusterLocation | undefined> {
  // Joining needs the modules that start processes, which a gateway should not load.
  const { enrol, isEnrolled } = await import('./enrol.ts');
  const { directory, features } = enrolment;
  const needsCredential = !isEnrolled(enrolment);
  removeGroupAccess(directory, features);
  const onWait = (problem: string): void => logger.warn(PROBLEMS.enrol.event, { problem });
  if (needsCredential) await enrol(enrolment, { signal, onWait });
  return signal.aborted ? undefined : locateCluster({ directory, features });
}

/** The time that a client spends with one cluster. */
class Tenure {
  readonly #cluster: RemoteCluster;
  readonly #options: CredentialOptions;
  readonly #ended = new AbortController();
  readonly #running: AbortSignal;
  readonly #hasLeft: () => boolean;

  constructor(cluster: RemoteCluster, options: CredentialOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#running = AbortSignal.any([options.signal, this.#ended.signal]);
    this.#hasLeft = leftCheck(cluster);
  }

  /** Resolves to the cluster to which the client has moved, or to undefined if the work has ended. */
  async run(work: Work): Promise<ClusterLocation | undefined> {
    const { logger, signal } = this.#options;
    const client = await connectToCluster(this.#cluster, { signal: this.#running });
    let outcome: { next?: ClusterLocation | undefined; failure?: { error: unknown } } = {};
    void this.#keep(client)
      .then(
        (next) => (outcome = { next }),
        (error: unknown) => (outcome = { failure: { error } }),
      )
      .then(({ next }: typeof outcome) => this.#ended.abort(next && MOVED));
    try {
      await this.#persist(work);
    } catch (error) {
      if (errorIdOf(error) === undefined) throw error;
      this.#ended.abort();
      // Another process may have moved the files, which the work has noticed first.
      const next =
        outcome.next ??
        (this.#hasLeft() ? await this.#follow(signal).catch(() => undefined) : undefined);
      if (next === undefined) throw error;
      logger.warn('predecessor-left', { problem: reasonOf(error) });
      return next;
    } finally {
      this.#ended.abort();
      client.close();
    }
    if (outcome.failure !== undefined) throw outcome.failure.error;
    return outcome.next;
  }

  /**
   * A successor rejects the old certificate, which may end the work. A process that exited then would
   * never stay long enough to follow, however often its supervisor started it.
   */
  async #persist(work: Work): Promise<void> {
    const hasEnded = (): boolean => this.#running.aborted;
    while (!hasEnded()) {
      try {
        await work(this.#cluster, this.#running);
        return;
      } catch (error) {
        if (hasEnded() || !isLockout(error) || !(await this.#mayFollow())) throw error;
        const problem = `a restored cluster answers, and is followed once the old one has had no quorum for ${SUCCESSOR_WAIT_MS / 1_000} s`;
        this.#options.logger.warn('waiting-to-follow', { problem });
        await this.#sleep(SUCCESSOR_WAIT_MS);
      }
    }
  }

  async #mayFollow(): Promise<boolean> {
    return await findSuccessor(this.#cluster).then(
      (successor) => successor !== undefined,
      (error: unknown) => isTransient(errorIdOf(error) ?? 'OMNIKV_INTERNAL'),
    );
  }

  #keep(client: Client): Promise<ClusterLocation | undefined> {
    const options = this.#options;
    const enrolment = 'enrolment' in options ? options.enrolment : undefined;
    return keepCredential<ClusterLocation>({
      hasToken: enrolment !== undefined,
      poll: () => poll(client),
      hasLeft: this.#hasLeft,
      fileVersion: () => fileVersionOf(this.#cluster.credentialsPath) ?? '',
      steps: {
        renew: () => this.#renew(),
        follow: () => this.#follow(this.#running),
        enrol: () => this.#enrol(enrolment!),
      },
      onProblem(step, problem) {
        const { event, ...remedy } = PROBLEMS[step];
        options.logger.warn(event, { problem, ...remedy });
      },
      nowMs,
      sleep: (durationMs) => this.#sleep(durationMs),
      hasEnded: () => this.#running.aborted,
    });
  }

  async #renew(): Promise<undefined> {
    const { outcome } = await renewCredentials(this.#cluster, {
      timeoutMs: 0,
      signal: this.#running,
    });
    if (outcome !== 'unchanged') this.#options.logger.info('credentials-renewed', { outcome });
    return undefined;
  }

  async #follow(unless: AbortSignal): Promise<RemoteCluster | undefined> {
    const successor = await findSuccessor(this.#cluster, unless);
    return successor === undefined || unless.aborted
      ? undefined
      : moveToSuccessor(this.#cluster, successor);
  }

  /** The members may turn out to be another cluster, as after a restore. */
  async #enrol(enrolment: Enrolment): Promise<ClusterLocation | undefined> {
    const { enrolOnce } = await import('./enrol.ts');
    const clusterId = await enrolOnce(enrolment, this.#running);
    this.#options.logger.info('enrolled-again', { name: enrolment.name });
    return clusterId === this.#cluster.clusterId
      ? undefined
      : locateCluster({ directory: enrolment.directory, features: enrolment.features });
  }

  async #sleep(durationMs: number): Promise<void> {
    await sleep(durationMs, this.#running).catch(() => undefined);
  }
}

async function poll(client: Client): Promise<Contact> {
  try {
    await client.send(PROBE, PROBE_TIMING);
  } catch (error) {
    return { kind: isLockout(error) ? 'lockedOut' : 'noQuorum' };
  }
  const status = await client.send({ kind: 'renewalStatus' }).catch(() => undefined);
  return { kind: 'quorum', phaseIdx: status?.phaseIdx ?? 0, isAwaited: status?.isAwaited === true };
}

/** Parses the file only after it has changed. A file that cannot be read names no cluster. */
function leftCheck({ clusterId, credentialsPath }: RemoteCluster): () => boolean {
  let last = { version: '', hasLeft: false };
  return () => {
    const version = fileVersionOf(credentialsPath) ?? '';
    if (version === last.version) return last.hasLeft;
    try {
      last = {
        version,
        hasLeft: readCredentials(credentialsPath).identity.clusterId !== clusterId,
      };
      return last.hasLeft;
    } catch (error) {
      if (error instanceof OmnikvError) return false;
      throw error;
    }
  };
}
