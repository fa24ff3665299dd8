/**
 * A client with one method per request and tagged values, for the tests, scripts and benchmarks.
 * Unlike `Kv`, it can be built on any sender, and can address single nodes.
 */

import type { Value, VersionedValue } from '../../src/core/store/kv/model/value.ts';
import type { Operation } from '../../src/core/store/kv/operations/index.ts';
import type { NodeStatus } from '../../src/core/store/wire/node-status.ts';
import { conditionOf } from '../../src/core/client/arguments.ts';
import {
  Client,
  type Request,
  type ResponseTo,
  type Sender,
} from '../../src/core/client/client.ts';
import type {
  CallOptions,
  PutOptions,
  ReadOptions,
  ScanOptions,
  SendOptions,
  Written,
} from '../../src/core/client/options.ts';
import { errorOfReply, nodeStatus } from '../../src/core/client/results.ts';
import { scanAll, scanPages, type ScanPage } from '../../src/core/client/scan-pages.ts';

export class Handle {
  readonly sender: Sender;
  readonly #client: Client;

  constructor(sender: Sender) {
    this.sender = sender;
    this.#client = new Client(sender);
  }

  send<R extends Request>(request: R, options?: SendOptions): Promise<ResponseTo<R>> {
    return this.#client.send(request, options);
  }

  close(): void {
    this.#client.close();
  }

  async put(key: string, value: bigint | Value, options: PutOptions = {}): Promise<Written> {
    const { ttlMs } = options;
    const condition = conditionOf(options);
    const reply = await this.send(
      { kind: 'put', key, value: tagged(value), condition, ttlMs },
      options,
    );
    if (reply.kind !== 'stored') throw errorOfReply(reply, key);
    return { version: reply.version };
  }

  async get(
    key: string,
    options: ReadOptions = {},
  ): Promise<(VersionedValue & { readonly appliedIdx: number }) | undefined> {
    const { consistency = 'linearizable' } = options;
    const { found, appliedIdx } = await this.send({ kind: 'get', key, consistency }, options);
    return found && { value: found.value, version: found.version, appliedIdx };
  }

  async delete(keys: readonly string[], options: CallOptions = {}): Promise<number> {
    const reply = await this.send({ kind: 'delete', keys }, options);
    if (reply.kind !== 'deleted') throw errorOfReply(reply, keys[0] ?? '');
    return reply.count;
  }

  async increment(key: string, by = 1n, options: CallOptions = {}): Promise<bigint> {
    const reply = await this.send({ kind: 'increment', key, by }, options);
    if (reply.kind !== 'number') throw errorOfReply(reply, key);
    return reply.value;
  }

  async compareAndSet(
    key: string,
    expected: bigint | Value,
    replacement: bigint | Value,
    options: CallOptions = {},
  ): Promise<Written> {
    const values = { expected: tagged(expected), replacement: tagged(replacement) };
    const reply = await this.send({ kind: 'compareAndSet', key, ...values }, options);
    if (reply.kind !== 'swapped') throw errorOfReply(reply, key);
    return { version: reply.version };
  }

  scan(options: ScanOptions = {}): Promise<ScanPage> {
    return scanAll(this, options);
  }

  scanPages(options: ScanOptions = {}): AsyncGenerator<ScanPage, void> {
    return scanPages(this, options);
  }

  /** Sends an operation with an idempotency key, and returns its reply unchanged. */
  execute(operation: Operation, options: SendOptions = {}): Promise<ResponseTo<Operation>> {
    return this.send(operation, { ...options, isOneShot: true });
  }

  status(pid: number, options: CallOptions = {}): Promise<NodeStatus> {
    return nodeStatus(this, pid, options);
  }

  async ping(pid: number, options: CallOptions = {}): Promise<void> {
    await this.send({ kind: 'ping' }, { ...options, node: pid });
  }

  /** Resolves to the new leader. */
  async moveLeader(options: CallOptions & { readonly to?: number } = {}): Promise<number> {
    const { leader } = await this.send({ kind: 'handOver', to: options.to ?? 0 }, options);
    return leader;
  }
}

function tagged(value: bigint | Value): Value {
  return typeof value === 'bigint' ? { kind: 'u64', value } : value;
}
