/**
 * The methods of the deprecated `Client` API. Each sends one request, or one per page of a scan.
 */

import { types } from 'node:util';

import { conditionOf, copyBytes } from '../../runtime/client/arguments.js';
import { Client, type Request, type ResponseTo, type Sender } from '../../runtime/client/client.js';
import type {
  CallOptions,
  PutOptions,
  ReadOptions,
  ScanOptions,
  SendOptions,
  Written,
} from '../../runtime/client/options.js';
import { ConditionFailedError, errorOfReply, nodeStatus } from '../../runtime/client/results.js';
import { scanAll, scanPages, type ScanPage } from '../../runtime/client/scan-pages.js';
import { OmnikvError } from '../../base/errors.js';
import type { Value } from '../../logic/kv/model/value.js';
import { realClock } from '../../io/platform/node/real-time.js';
import type { Clock } from '../../io/platform/ports/index.js';
import type { NodeStatus } from '../../logic/wire/node-status.js';
import type * as Legacy from './client-types.js';
import { keysOf } from '../../logic/kv/operations/index.js';

export class LegacyHandle implements Legacy.Client {
  readonly sender: Sender;
  readonly #client: Client;
  readonly #clock: Clock;

  constructor(sender: Sender, clock: Clock = realClock) {
    this.sender = sender;
    this.#client = new Client(sender);
    this.#clock = clock;
  }

  send<R extends Request>(request: R, options?: SendOptions): Promise<ResponseTo<R>> {
    return this.#client.send(request, options);
  }

  close(): void {
    this.#client.close();
  }

  put(key: string, value: bigint | Value, options: PutOptions = {}): Promise<Written> {
    const condition = conditionOf(options);
    const { ttlMs } = options;
    return this.#call(
      { kind: 'put', key, value: ownValue(value), condition, ttlMs },
      options,
      (reply) => (reply.kind === 'stored' ? { version: reply.version } : fail(reply, key)),
    );
  }

  get(key: string, options: ReadOptions = {}): Promise<Legacy.Found | undefined> {
    const { consistency = 'linearizable' } = options;
    return this.#call({ kind: 'get', key, consistency }, options, ({ found, appliedIdx }) => {
      return found && { value: found.value, version: found.version, appliedIdx };
    });
  }

  delete(keys: readonly string[], options: CallOptions = {}): Promise<number> {
    const own = [...keys];
    return this.#call({ kind: 'delete', keys: own }, options, (reply) =>
      reply.kind === 'deleted' ? reply.count : fail(reply, own[0] ?? ''),
    );
  }

  increment(key: string, by = 1n, options: CallOptions = {}): Promise<bigint> {
    return this.#call({ kind: 'increment', key, by }, options, (reply) =>
      reply.kind === 'number' ? reply.value : fail(reply, key),
    );
  }

  compareAndSet(
    key: string,
    expected: bigint | Value,
    replacement: bigint | Value,
    options: CallOptions = {},
  ): Promise<Written> {
    return this.#call(
      {
        kind: 'compareAndSet',
        key,
        expected: ownValue(expected),
        replacement: ownValue(replacement),
      },
      options,
      (reply) => (reply.kind === 'swapped' ? { version: reply.version } : fail(reply, key)),
    );
  }

  scan(options: ScanOptions = {}): Promise<ScanPage> {
    return scanAll(this, { ...options });
  }

  scanPages(options: ScanOptions = {}): AsyncGenerator<ScanPage, void> {
    return scanPages(this, { ...options });
  }

  change(operation: Legacy.Operation, options: CallOptions = {}): Promise<Legacy.OperationReply> {
    return this.#write(operation, options);
  }

  execute(
    operation: Legacy.Operation,
    options: Legacy.ExecuteOptions = {},
  ): Promise<Legacy.OperationReply> {
    return this.#write(operation, { ...options, isOneShot: true });
  }

  /** The deprecated `OperationReply` has no `quotaExceeded`, so that reply becomes an error. */
  async #write(operation: Legacy.Operation, options: SendOptions): Promise<Legacy.OperationReply> {
    const reply = await this.send(deepCopy(operation), options);
    if (reply.kind === 'quotaExceeded') fail(reply, keysOf(operation)[0]!);
    return reply;
  }

  status(pid: number, options: CallOptions = {}): Promise<NodeStatus> {
    return nodeStatus(this, pid, options);
  }

  async ping(pid: number, options: CallOptions = {}): Promise<number> {
    const startedAtMs = this.#clock.nowMs();
    await this.send({ kind: 'ping' }, { ...options, node: pid });
    return this.#clock.nowMs() - startedAtMs;
  }

  async reloadFaults(pid: number, options: CallOptions = {}): Promise<void> {
    await this.send({ kind: 'reloadFaults' }, { ...options, node: pid });
  }

  moveLeader(options: Legacy.MoveLeaderOptions = {}): Promise<number> {
    return this.#call({ kind: 'handOver', to: options.to ?? 0 }, options, ({ leader }) => leader);
  }

  /** Equivalent to `send(…).then(convert)`, but with one promise per call instead of two. */
  #call<R extends Request, T>(
    request: R,
    options: SendOptions,
    convert: (response: ResponseTo<R>) => T,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      const settle = (response: ResponseTo<R>): void => {
        try {
          resolve(convert(response));
        } catch (error) {
          if (!(error instanceof OmnikvError)) throw error;
          reject(error);
        }
      };
      this.sender.send(request, options, { resolve: settle, reject });
    });
  }
}

/** In this API, `actual` holds a tagged value, and the advice does not mention `entry()`. */
function fail(reply: Parameters<typeof errorOfReply>[0], key: string): never {
  const error = errorOfReply(reply, key);
  if (reply.kind !== 'conditionFailed') throw error;
  throw new ConditionFailedError(error.message, reply.actual, {});
}

function ownValue(value: bigint | Value): Value {
  if (typeof value === 'bigint') return { kind: 'u64', value };
  return value.kind === 'bytes' ? { kind: 'bytes', value: copyBytes(value.value) } : { ...value };
}

function deepCopy<T>(data: T): T {
  if (typeof data !== 'object' || data === null) return data;
  if (types.isUint8Array(data)) return copyBytes(data) as T;
  if (Array.isArray(data)) return data.map(deepCopy) as T;
  const fields = Object.entries(data).map(([name, field]) => [name, deepCopy<unknown>(field)]);
  return Object.fromEntries(fields) as T;
}
