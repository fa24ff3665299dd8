/** What a process of `omnikv run --members` serves and asks while it cannot run a node. */

import type { HttpAddress } from '../../../core/config/http-address.ts';
import type { NetworkConfig } from '../../../core/config/network-config.ts';
import { formatEndpoint, type TcpEndpoint } from '../../../core/base/endpoint.ts';
import { errorIdOf, OmnikvError, type ErrorId } from '../../../core/base/errors.ts';
import { MAX_PENDING_HANDSHAKES } from '../../../core/base/limits.ts';
import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import { realScheduler, sleep } from '../../../core/base/platform/node/real-time.ts';
import type { Logger } from '../../../core/base/platform/ports/index.ts';
import type { ClusterFeature } from '../../../core/cluster/directory/cluster-handle.ts';
import type { ServiceRow } from '../port-services/index.ts';
import { serveHealth } from '../port/health-server.ts';
import { callWithPsk } from '../port/psk-call.ts';
import type { PskService } from '../port/psk-service.ts';
import { TlsListener } from '../port/tls-listener.ts';

export interface MemberOptions {
  readonly directory: string;
  readonly features: readonly ClusterFeature[];
  readonly members: readonly TcpEndpoint[];
  /** `advertise` is one of `members`. */
  readonly network: NetworkConfig;
  readonly key: Uint8Array;
  /** Where to answer health checks while no node runs. */
  readonly http: HttpAddress | undefined;
  readonly logger: Logger;
}

export interface WaitingNode {
  readonly services: readonly PskService[];
  readonly isDamaged: boolean;
  whyNotReady(): string;
  /** Whether another command, such as `omnikv restore`, has given the directory a node. */
  isSuperseded(): boolean;
  /** Asks the other nodes once, and acts on their answers. Resolves to true if a node can run. */
  poll(): Promise<boolean>;
}

const POLL_MS = 250;
/** The limit for connecting to a node, for its answer, and for redeeming an invitation. */
export const ASK_MS = 5_000;
const TRANSIENT: ReadonlySet<ErrorId | undefined> = new Set([
  'OMNIKV_UNREACHABLE',
  'OMNIKV_INVITATION_REJECTED',
]);

/** Whether a node asks for a new invitation after this error of a join. */
export function mayJoinLater(error: unknown): boolean {
  return TRANSIENT.has(errorIdOf(error));
}

/** Answers other nodes and health checks until the directory holds a node that can run. */
export async function waitForNode(node: WaitingNode, options: MemberOptions): Promise<void> {
  const { network, http, logger } = options;
  const listener = new TlsListener({
    endpoint: network.listen,
    pskServices: node.services,
    handshakeLimit: MAX_PENDING_HANDSHAKES,
    clock: nodeClock,
    scheduler: realScheduler,
    logger,
  });
  const source = {
    metrics: () => metricsWithoutNode(node.isDamaged),
    whyNotReady: () => listener.whyWaiting ?? node.whyNotReady(),
  };
  const health = http && (await serveHealth(http, source, logger));
  try {
    await listener.open();
    // The address goes into the node's files, so nothing is installed while it may be wrong.
    while (listener.whyWaiting !== undefined && !node.isSuperseded()) await sleep(POLL_MS);
    while (!(await node.poll())) await sleep(POLL_MS);
  } finally {
    listener.close();
    await health?.close();
  }
}

/** The alerts for a cluster without a leader and for a node that is not ready need these series. */
export function metricsWithoutNode(isDamaged: boolean): string {
  const gauge = (name: string, help: string, value: number): string =>
    `# HELP ${name} ${help}\n# TYPE ${name} gauge\n${name} ${value}\n`;
  const zeros = ['omnikv_is_ready', 'omnikv_is_leader', 'omnikv_has_quorum'].map((name) => {
    return gauge(name, '0 while the node has no usable data.', 0);
  });
  const help = 'Whether the node has damaged data.';
  return [...zeros, gauge('omnikv_is_damaged', help, Number(isDamaged))].join('');
}

export interface Inquiry<Question, Answer> {
  readonly service: ServiceRow<Question, Answer, 'token'>;
  readonly question: Question;
  /** The reason to wait if a node rejects the key or its name. */
  readonly ifKeyRejected: string;
}

/** Asks every other node of the list. A node that gives no answer counts as one that says `wait`. */
export async function askOthers<Question, Answer>(
  { members, network, key }: MemberOptions,
  { service, question, ifKeyRejected }: Inquiry<Question, Answer>,
): Promise<ReadonlyMap<string, Answer | { readonly kind: 'wait'; readonly text: string }>> {
  const request = service.request.encode(question);
  const call = { name: service.name, key, request, scheduler: realScheduler, timeoutMs: ASK_MS };
  const ask = async (endpoint: TcpEndpoint) => {
    try {
      return service.response.decode(await callWithPsk({ ...call, endpoint }));
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      const text = error.code === 'OMNIKV_CERTIFICATE' ? ifKeyRejected : error.message;
      return { kind: 'wait', text } as const;
    }
  };
  const own = formatEndpoint(network.advertise);
  const others = members.filter((each) => formatEndpoint(each) !== own);
  const asked = others.map(async (each) => [formatEndpoint(each), await ask(each)] as const);
  return new Map(await Promise.all(asked));
}
