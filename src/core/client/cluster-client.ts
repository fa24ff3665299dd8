/**
 * The client handle on a cluster: each call as one promise, the one that the caller awaits (C4).
 *
 * It turns arguments into operations and replies into results. callback-client.ts does everything
 * in between.
 */

import { OmnikvError } from '../errors.js';
import type { OperationReply } from '../kv/operations/command.js';
import type { Condition, Operation } from '../kv/operations/index.js';
import type { Value } from '../kv/model/value.js';
import type { Clock } from '../platform/ports/index.js';
import type { ClientRequestBody, Reconfiguration, ScanRange } from '../wire/client-messages.js';
import type { NodeStatus } from '../wire/node-status.js';
import type { AnswerTo, RequestKind } from '../wire/requests.js';
import type { Calls } from './callback-client.js';
import type { Client, MadeSnapshot } from './client.js';
import type { Settle } from './exchanges/exchange.js';
import type {
  CallOptions,
  ExecuteOptions,
  Found,
  MoveLeaderOptions,
  PutOptions,
  ReadOptions,
  ScanOptions,
  ScanPage,
  Written,
} from './options.js';
import { expectReply, parseNodeStatus } from './results.js';
import { readPages } from './scan-pages.js';

export class ClusterClient implements Client {
  readonly #calls: Calls;
  readonly #clock: Clock;

  constructor(calls: Calls, clock: Clock) {
    this.#calls = calls;
    this.#clock = clock;
  }

  through(wrap: (calls: Calls) => Calls): Client {
    return new ClusterClient(wrap(this.#calls), this.#clock);
  }

  put(key: string, value: bigint | Value, options: PutOptions = {}): Promise<Written> {
    const condition = conditionOf(options);
    const operation: Operation = { kind: 'put', key, value: valueOf(value), condition };
    return this.#change(operation, options, (reply) => {
      return { version: expectReply(reply, 'stored', key).version };
    });
  }

  get(key: string, options: ReadOptions = {}): Promise<Found | undefined> {
    const consistency = options.consistency ?? 'linearizable';
    return this.#ask({ kind: 'get', key, consistency }, options, ({ found, appliedIdx }) =>
      found === undefined ? undefined : { value: found.value, version: found.version, appliedIdx },
    );
  }

  delete(keys: readonly string[], options: CallOptions = {}): Promise<number> {
    return this.#change({ kind: 'delete', keys }, options, (reply) => {
      return expectReply(reply, 'deleted', keys[0] ?? '').count;
    });
  }

  increment(key: string, by = 1n, options: CallOptions = {}): Promise<bigint> {
    return this.#change({ kind: 'increment', key, by }, options, (reply) => {
      return expectReply(reply, 'number', key).value;
    });
  }

  async scan(options: ScanOptions = {}): Promise<ScanPage> {
    const items = [];
    let appliedIdx = 0;
    for await (const page of this.scanPages(options)) {
      for (const item of page.items) items.push(item);
      appliedIdx = page.appliedIdx;
    }
    return { items, appliedIdx };
  }

  scanPages(options: ScanOptions = {}): AsyncGenerator<ScanPage, void> {
    const consistency = options.consistency ?? 'linearizable';
    return readPages(options, (range: ScanRange) =>
      this.#ask({ kind: 'scan', range, consistency }, options, (answer) => answer),
    );
  }

  change(operation: Operation, options: CallOptions = {}): Promise<OperationReply> {
    return this.#change(operation, options, (reply) => reply);
  }

  execute(operation: Operation, options: ExecuteOptions = {}): Promise<OperationReply> {
    return new Promise((resolve, reject) => {
      this.#calls.execute(operation, options, { resolve, reject });
    });
  }

  status(pid: number, options: CallOptions = {}): Promise<NodeStatus> {
    return this.#ask({ kind: 'status' }, { ...options, node: pid }, ({ json }) =>
      parseNodeStatus(json, pid),
    );
  }

  ping(pid: number, options: CallOptions = {}): Promise<number> {
    const startedAtMs = this.#clock.nowMs();
    return this.#ask(
      { kind: 'ping' },
      { ...options, node: pid },
      () => this.#clock.nowMs() - startedAtMs,
    );
  }

  reloadFaults(pid: number, options: CallOptions = {}): Promise<void> {
    return this.#ask({ kind: 'reloadFaults' }, { ...options, node: pid }, () => undefined);
  }

  requestDigest(pid: number, atIdx: number, options: CallOptions = {}): Promise<void> {
    return this.#ask({ kind: 'digest', atIdx }, { ...options, node: pid }, () => undefined);
  }

  reconfigure(change: Reconfiguration, options: CallOptions = {}): Promise<void> {
    const question = { kind: 'reconfigure', ...change } as const;
    return this.#ask(question, options, () => undefined);
  }

  moveLeader(options: MoveLeaderOptions = {}): Promise<number> {
    const { to = 0 } = options;
    return this.#ask({ kind: 'handOver', to }, options, ({ leader }) => leader);
  }

  snapshot(options: CallOptions = {}): Promise<MadeSnapshot> {
    return this.#ask({ kind: 'snapshot' }, options, (answer) => answer);
  }

  close(): void {
    this.#calls.close();
  }

  #change<T>(
    operation: Operation,
    options: CallOptions,
    convert: (reply: OperationReply) => T,
  ): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      this.#calls.change(operation, options, settleWith(resolve, reject, convert));
    });
  }

  #ask<Kind extends Exclude<RequestKind, 'execute'>, T>(
    question: ClientRequestBody & { readonly kind: Kind },
    options: ReadOptions,
    convert: (answer: AnswerTo<Kind>) => T,
  ): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      this.#calls.ask(question, options, settleWith(resolve, reject, convert));
    });
  }
}

/**
 * Resolves with the result, or rejects with what `convert` throws. Nothing may escape into the
 * event loop.
 */
function settleWith<A, T>(
  resolve: (result: T) => void,
  reject: (error: OmnikvError) => void,
  convert: (answer: A) => T,
): Settle<A> {
  return {
    resolve: (answer) => {
      try {
        resolve(convert(answer));
      } catch (error) {
        if (!(error instanceof OmnikvError)) throw error;
        reject(error);
      }
    },
    reject,
  };
}

function valueOf(value: bigint | Value): Value {
  return typeof value === 'bigint' ? { kind: 'u64', value } : value;
}

function conditionOf(options: PutOptions): Condition | undefined {
  if (options.ifAbsent === true) return { kind: 'absent' };
  if (options.ifVersion === undefined) return undefined;
  return { kind: 'version', version: options.ifVersion };
}
