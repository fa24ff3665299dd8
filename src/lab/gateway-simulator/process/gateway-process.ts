/** The real gateway and the real client as one simulated process, whose traffic the simulator sees. */

import { CallbackClient } from '../../../core/client/callback-client.ts';
import { Client, type Request, type Sender } from '../../../core/client/client.ts';
import type { Connector } from '../../../core/client/dispatch/connector.ts';
import { ConfirmedReads } from '../../../features/redis/client/confirmed-reads.ts';
import type { OmnikvError } from '../../../core/base/errors.ts';
import type { ClientRequestBody } from '../../../core/store/wire/client-messages.ts';
import type { Life } from '../../simulator/base/life.ts';
import { seededRandom, type Prng } from '../../simulator/base/prng.ts';
import type { World } from '../../simulator/world.ts';
import { Gateway, type GatewayOptions } from '../../../features/redis/gateway/gateway/gateway.ts';
import {
  DEFAULT_MEMORY_LIMITS,
  type MemoryLimits,
} from '../../../features/redis/gateway/model/memory-limits.ts';

export interface GatewayProcessOptions {
  /** The number of the process among the clients of the cluster. */
  readonly id: number;
  readonly clientIdBase?: number;
  readonly world: World;
  readonly life: Life;
  readonly prng: Prng;
  readonly limits?: Partial<MemoryLimits>;
  readonly clusterMode?: boolean;
  readonly crowdPolicy?: GatewayOptions['crowdPolicy'];
  /** Sees each request without its retries. If it returns an error, the request fails unsent. */
  readonly onRequest?: (request: Request) => OmnikvError | undefined;
  /** Sees each request that is sent to a node, including the retries. */
  readonly onAttempt: (body: ClientRequestBody) => void;
  /** Sees each request that the client has given up. */
  readonly onFailure?: (request: Request, error: OmnikvError) => void;
  readonly onLog: (event: string, fields?: Readonly<Record<string, unknown>>) => void;
}

export function startGatewayProcess(options: GatewayProcessOptions): {
  readonly client: Client;
  readonly gateway: Gateway;
} {
  const { world, life, onLog } = options;
  const ports = { clock: life, scheduler: life, random: seededRandom(options.prng) };
  const sender = new CallbackClient({
    findNodes: () => world.clientNetwork.pids,
    connector: observedConnector(options),
    ports,
    maxSessions: 256,
  });
  const client = new Client(observedSender(new ConfirmedReads(sender, ports), options));
  const gateway = new Gateway({
    clientIdBase: options.clientIdBase ?? 0,
    ...ports,
    client,
    logger: { info: onLog, warn: onLog, error: onLog },
    version: '1.2.3',
    password: undefined,
    clusterMode: options.clusterMode,
    crowdPolicy: options.crowdPolicy,
    maxConnections: 20_000,
    memoryLimits: { ...DEFAULT_MEMORY_LIMITS, ...options.limits },
  });
  return { client, gateway };
}

/** Returns a live node that leads and is ready for reads, if there is one. */
export function readyLeaderOf(world: World): number | undefined {
  return world.pids.find((pid) => {
    const node = world.node(pid);
    return node.isAlive && node.consensus.getCurrentLeader()?.isReady === true;
  });
}

function observedConnector({ id, world, life, onAttempt }: GatewayProcessOptions): Connector {
  const connect = world.clientNetwork.connectorFor(id, life);
  return (pid, handlers) => {
    const connection = connect(pid, handlers);
    return {
      send: (request) => {
        onAttempt(request.body);
        return connection.send(request);
      },
      receivedBytes: () => connection.receivedBytes?.() ?? 0,
      close: () => connection.close(),
    };
  };
}

function observedSender(sender: Sender, options: GatewayProcessOptions): Sender {
  return {
    send: (request, sendOptions, settle) => {
      const injected = options.onRequest?.(request);
      if (injected !== undefined) settle.reject(injected);
      else if (request.kind === 'status') answerStatus(options.world, settle);
      else {
        sender.send(request, sendOptions, {
          resolve: (response) => settle.resolve(response),
          reject: (error) => {
            options.onFailure?.(request, error);
            settle.reject(error);
          },
        });
      }
    },
    close: () => sender.close(),
  };
}

/** Simulated nodes have no status, of which a gateway needs only this part. */
function answerStatus(world: World, settle: { resolve(response: unknown): void }): void {
  const isServing = world.pids.some((pid) => {
    if (world.stateOf(pid) !== 'running') return false;
    const { consensus } = world.node(pid);
    const leader = consensus.getCurrentLeader();
    return leader?.pid === pid && leader.isReady && consensus.refusal(0) !== 'OMNIKV_NO_QUORUM';
  });
  settle.resolve({ kind: 'status', json: JSON.stringify({ role: 'leader', isServing }) });
}
