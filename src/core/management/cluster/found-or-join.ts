/**
 * Gives a directory its node for `omnikv run --members`, by founding a cluster or by joining one
 * (M14). `founding/decisions.ts` decides which.
 *
 * The process may be killed at any point. It creates `config/founding` before it writes anything
 * else. If `config/cluster.toml` is missing, only `config/founding` or the key of an unfinished
 * join allows a later call to move the files of a node aside. Otherwise they may be real data, and
 * are reported.
 */

import { existsSync } from 'node:fs';

import { ClusterLayout } from '../../io/config/cluster-layout.js';
import type { HttpAddress } from '../../io/config/http-address.js';
import type { NetworkConfig } from '../../io/config/network-config.js';
import { formatEndpoint, type TcpEndpoint } from '../../base/endpoint.js';
import { errorIdOf, OmnikvError, reasonOf, type ErrorId } from '../../base/errors.js';
import {
  answerCodec,
  answerWithoutData,
  FOUNDER,
  FOUNDING_PSK_NAME,
  nextStep,
  questionCodec,
  wait,
  type Answer,
  type Question,
  type Step,
} from '../../io/founding/index.js';
import { MAX_PENDING_HANDSHAKES } from '../../base/limits.js';
import { nodeClock } from '../../io/platform/node/node-clock.js';
import { nodeFileSystem as fileSystem } from '../../io/platform/node/node-file-system.js';
import { realScheduler, sleep } from '../../io/platform/node/real-time.js';
import type { Logger } from '../../io/platform/ports/index.js';
import { serveHealth } from '../../io/transport/port/health-server.js';
import { callWithPsk } from '../../io/transport/port/psk-call.js';
import type { PskService } from '../../io/transport/port/psk-service.js';
import { TlsListener } from '../../io/transport/port/tls-listener.js';
import { ensureDirectory, removeIfThere, writeFileAtomically } from './directory/cluster-files.js';
import { findCluster } from './directory/find-cluster.js';
import { followMove } from './follow-move.js';
import { findRemains, initCluster } from './init-cluster.js';
import { joinCluster, pendingKeys, rejoinIfPassedOver } from './join-cluster.js';

export interface FoundOrJoinOptions {
  readonly directory: string;
  readonly members: readonly TcpEndpoint[];
  /** `advertise` is one of `members`. */
  readonly network: NetworkConfig;
  /** Whether `network.listen` comes from `--listen`, and is not the default. */
  readonly isListenGiven: boolean;
  readonly key: Uint8Array;
  /** Where to answer health checks while the directory has no node. */
  readonly http: HttpAddress | undefined;
  readonly logger: Logger;
}

const POLL_MS = 250;
/** The limit for connecting to a node, for its answer, and for redeeming an invitation. */
const ASK_MS = 5_000;
/** After these errors of a join, the node asks for a new invitation. */
const TRANSIENT: ReadonlySet<ErrorId | undefined> = new Set([
  'OMNIKV_UNREACHABLE',
  'OMNIKV_INVITATION_REJECTED',
]);

/** The alerts for a cluster without a leader and for a node that is not ready need these series. */
const EMPTY_NODE_METRICS = ['omnikv_is_ready', 'omnikv_is_leader', 'omnikv_has_quorum']
  .map((name) => `# HELP ${name} 0 while the node has no data.\n# TYPE ${name} gauge\n${name} 0\n`)
  .join('');

/** Resolves when the directory holds a node. Waits for as long as the other nodes require. */
export async function foundOrJoin(options: FoundOrJoinOptions): Promise<void> {
  const { directory, members } = options;
  const layout = new ClusterLayout({ directory, fileSystem });
  const { foundingFile } = layout;
  if (existsSync(layout.clusterFile)) {
    followMove(findCluster({ directory }), options);
    await rejoinIfPassedOver(findCluster({ directory }));
  } else {
    if (!existsSync(foundingFile) && pendingKeys(layout).length === 0) requireEmpty(layout);
    ensureDirectory(fileSystem, layout.configDirectory);
    writeFileAtomically(fileSystem, foundingFile, new Uint8Array());
    await new EmptyNode(options, layout).run();
  }
  // A node that has once been the whole list may have taken writes, and must keep serving.
  if (members.length === 1) removeIfThere(fileSystem, layout.founderFile(FOUNDER));
  removeIfThere(fileSystem, foundingFile);
}

function requireEmpty(layout: ClusterLayout): void {
  const remains = findRemains(layout, fileSystem);
  if (remains.length === 0) return;
  const message = `${layout.directory} holds ${remains.join(', ')}, but no config/cluster.toml`;
  throw new OmnikvError('OMNIKV_CLUSTER_EXISTS', message, {
    suggestions: ['Put that file back, or empty the directory so that it joins as a new node.'],
  });
}

class EmptyNode implements PskService {
  readonly #options: FoundOrJoinOptions;
  readonly #layout: ClusterLayout;
  readonly #own: Question;
  #isInstalling = false;
  #reason = 'the other nodes have not been asked yet';

  constructor(options: FoundOrJoinOptions, layout: ClusterLayout) {
    this.#options = options;
    this.#layout = layout;
    const address = formatEndpoint(options.network.advertise);
    this.#own = { address, members: options.members.map(formatEndpoint) };
  }

  /** Whether another command, such as `omnikv restore`, has given the directory a node. */
  get #isRestored(): boolean {
    return existsSync(this.#layout.clusterFile);
  }

  keyOf(name: string): Uint8Array | undefined {
    return name === FOUNDING_PSK_NAME ? this.#options.key : undefined;
  }

  handle(_name: string, request: Uint8Array): Promise<Uint8Array> {
    const own = { ...this.#own, isInstalling: this.#isInstalling || this.#isRestored };
    return Promise.resolve(
      answerCodec.encode(answerWithoutData(own, questionCodec.decode(request))),
    );
  }

  async run(): Promise<void> {
    const { network, http, logger } = this.#options;
    const listener = new TlsListener({
      endpoint: network.listen,
      pskServices: [this],
      handshakeLimit: MAX_PENDING_HANDSHAKES,
      clock: nodeClock,
      scheduler: realScheduler,
      logger,
    });
    const source = {
      metrics: () => EMPTY_NODE_METRICS,
      whyNotReady: () => listener.whyWaiting ?? `the node has no data: ${this.#reason}`,
    };
    const health = http && (await serveHealth(http, source, logger));
    try {
      await listener.open();
      // The address goes into the node's files, so nothing is installed while it may be wrong.
      while (listener.whyWaiting !== undefined && !this.#isRestored) await sleep(POLL_MS);
      while (!(await this.#perform(nextStep(this.#own, await this.#askAll()))))
        await sleep(POLL_MS);
    } finally {
      listener.close();
      await health?.close();
    }
  }

  async #askAll(): Promise<ReadonlyMap<string, Answer>> {
    const others = this.#options.members.filter(
      (each) => formatEndpoint(each) !== this.#own.address,
    );
    const asked = others.map(
      async (each) => [formatEndpoint(each), await this.#ask(each)] as const,
    );
    return new Map(await Promise.all(asked));
  }

  async #ask(endpoint: TcpEndpoint): Promise<Answer> {
    try {
      const response = await callWithPsk({
        endpoint,
        name: FOUNDING_PSK_NAME,
        key: this.#options.key,
        request: questionCodec.encode(this.#own),
        scheduler: realScheduler,
        timeoutMs: ASK_MS,
      });
      return answerCodec.decode(response);
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      const isRejected = error.code === 'OMNIKV_CERTIFICATE';
      return wait(isRejected ? 'it has another token, or runs without --members' : error.message);
    }
  }

  /** Returns true once the directory holds a node. */
  async #perform(step: Step): Promise<boolean> {
    if (this.#isRestored) return true;
    if (step.kind === 'wait') return this.#wait(step.reason);
    const { directory, network, logger } = this.#options;
    this.#isInstalling = true;
    if (step.kind === 'found') {
      logger.info('founding');
      const { clusterId } = await initCluster({
        directory,
        nodeCount: 1,
        mode: 'replace',
        network,
        fill: ({ layout }) => {
          writeFileAtomically(fileSystem, layout.founderFile(FOUNDER), new Uint8Array());
          return Promise.resolve();
        },
      });
      logger.info('founded', { clusterId });
      return true;
    }
    try {
      logger.info('joining');
      const { invitation } = step;
      const join = { directory, invitation, network, replacesExisting: true, timeoutMs: ASK_MS };
      const { clusterId, pid } = await joinCluster(join);
      logger.info('joined', { clusterId, node: pid });
      return true;
    } catch (error) {
      if (!TRANSIENT.has(errorIdOf(error))) throw error;
      this.#isInstalling = false;
      return this.#wait(reasonOf(error));
    }
  }

  #wait(reason: string): false {
    if (reason !== this.#reason) this.#options.logger.info('waiting', { reason });
    this.#reason = reason;
    return false;
  }
}
