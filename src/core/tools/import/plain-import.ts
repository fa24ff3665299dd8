/** Stores the keys of a source one by one, and leaves the cluster's other keys alone. */

import { errorIdOf, UnknownOutcomeError } from '../../base/errors.js';
import { isEqualValue } from '../../logic/kv/model/value.js';
import { bytesOfValue, valueOfBytes } from '../../logic/kv/redis/native-keys.js';
import { expectReply, type Client } from '../../runtime/client/index.js';
import type { KeyPiece, NativeKey, WallClock } from '../redis-transfer/index.js';
import type { KeyTally } from './compare.js';
import { placeOf, type ImportData } from './import-data.js';
import { KeyWriter, type WriterOptions } from './key-writer.js';

export interface PlainOptions extends Omit<WriterOptions, 'stage'> {
  /** The native writes in flight. */
  readonly concurrency: number;
  readonly signal: AbortSignal;
  /** The leader's clock. Default: this host's. */
  readonly clock?: WallClock;
}

export class PlainImport {
  readonly #client: Pick<Client, 'send' | 'sender'>;
  readonly #options: PlainOptions;
  readonly #writer: KeyWriter;
  #putCount = 0;
  #putWork = 0;

  constructor(client: Pick<Client, 'send' | 'sender'>, options: PlainOptions) {
    this.#client = client;
    this.#options = options;
    this.#writer = new KeyWriter(client, options);
  }

  /** The keys that are known to be stored. */
  get keyCount(): number {
    return this.#putCount + this.#writer.keyCount;
  }

  get doneWork(): number {
    return this.#putWork + this.#writer.doneWork;
  }

  get kept(): KeyTally {
    return this.#writer.kept;
  }

  /** Stops at the first write that fails. */
  async store(data: ImportData): Promise<void> {
    const writer = this.#writer;
    try {
      for await (const run of data.read()) {
        const puts: NativeKey[] = [];
        for (const found of run) {
          this.#options.signal.throwIfAborted();
          const item = 'db' in found ? found : withExactDeadline(found);
          if ('db' in item) await writer.write(item);
          else puts.push(item);
        }
        if (puts.length > 0) await this.#putAll(puts, !data.scope.isNativeOnly);
      }
      await writer.flush();
    } catch (error) {
      await writer.settle();
      throw error;
    }
  }

  async #putAll(keys: readonly NativeKey[], replacesAnyType: boolean): Promise<void> {
    const { concurrency, signal } = this.#options;
    const failures: unknown[] = [];
    let next = 0;
    const work = async (): Promise<void> => {
      while (next < keys.length && failures.length === 0 && !signal.aborted) {
        await this.#put(keys[next++]!, replacesAnyType).catch((error: unknown) =>
          failures.push(error),
        );
      }
    };
    await Promise.all(Array.from({ length: concurrency }, work));
    // An unknown outcome decides the exit status, as it does in a batch.
    if (failures.length > 0)
      throw failures.find((error) => error instanceof UnknownOutcomeError) ?? failures[0];
    signal.throwIfAborted();
  }

  async #put(item: NativeKey, replacesAnyType: boolean): Promise<void> {
    const { key, value, expiresAtMs } = item;
    const { keepsExisting = false, deadlineMs, clock = Date.now } = this.#options;
    const ttlMs = expiresAtMs === undefined ? item.ttlMs : Math.max(1, expiresAtMs - clock());
    const condition = keepsExisting ? ({ kind: 'absent' } as const) : undefined;
    const put = { kind: 'put', key, value, condition, ttlMs } as const;
    const reply = await this.#client.send(put, { deadlineMs }).catch((error: unknown) => {
      // The name has been validated, so this error means that the key holds a Redis value.
      const isOccupied = errorIdOf(error) === 'OMNIKV_INVALID_KEY';
      if (isOccupied && (keepsExisting || replacesAnyType)) return undefined;
      throw error;
    });
    this.#putWork += 1;
    if (keepsExisting && (reply === undefined || reply.kind === 'conditionFailed')) {
      this.kept.add(placeOf(item));
      return;
    }
    if (reply === undefined) {
      const statements = [{ kind: 'delete', keys: [key] }, put] as const;
      const both = { kind: 'transaction', checks: [], statements, onError: 'abort' } as const;
      expectReply(await this.#client.send(both, { deadlineMs }), 'committed', key);
    } else expectReply(reply, 'stored', key);
    this.#putCount += 1;
  }
}

/** Only a Redis command takes an absolute time. It can store a value whose kind follows from its bytes. */
function withExactDeadline(item: NativeKey): NativeKey | KeyPiece {
  const { expiresAtMs } = item;
  if (expiresAtMs === undefined) return item;
  const value = bytesOfValue(item.value);
  if (!isEqualValue(valueOfBytes(value), item.value)) return item;
  return {
    ...placeOf(item),
    part: 0,
    isLast: true,
    ttlMs: undefined,
    expiresAtMs,
    content: { type: 'string', value },
  };
}
