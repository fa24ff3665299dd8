/** Stores the keys of a source, and leaves the cluster's other keys alone. */

import { errorIdOf, EXIT, OmnikvError, UnknownOutcomeError } from '../../../core/base/errors.ts';
import { isEqualValue } from '../../../core/store/kv/model/value.ts';
import type { Put } from '../../../core/store/kv/operations/put.ts';
import { bytesOfValue, valueOfBytes } from '../../../core/store/kv/redis/native-keys.ts';
import { expectReply, type Client } from '../../../core/client/index.ts';
import type { KeyPiece, NativeKey, WallClock } from '../../redis/key-readers/index.ts';
import type { KeyTally } from './compare.ts';
import { placeOf, sizeOf, type ImportData } from './import-data.ts';
import { KeyWriter, type WriterOptions } from './key-writer.ts';

export interface PlainOptions extends Omit<WriterOptions, 'stage'> {
  /** The native requests in flight. */
  readonly concurrency: number;
  readonly signal: AbortSignal;
  /** Lets a source without Redis types overwrite a collection. */
  readonly replacesAnyType?: boolean | undefined;
  /** The leader's clock. Default: this host's. */
  readonly clock?: WallClock;
}

/** Small native keys share a transaction of about this size, which delays no other client. */
const GROUP_BYTES = 32 * 1_024;
const UNANSWERED: readonly number[] = [EXIT.unknownOutcome, EXIT.unavailable];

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
    const replacesAnyType = !data.scope.isNativeOnly || this.#options.replacesAnyType === true;
    try {
      for await (const run of data.read()) {
        const puts: NativeKey[] = [];
        for (const found of run) {
          this.#options.signal.throwIfAborted();
          const item = 'db' in found ? found : withExactDeadline(found);
          if ('db' in item) await writer.write(item);
          else puts.push(item);
        }
        if (puts.length > 0) await this.#putAll(puts, replacesAnyType);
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
    const groups = groupsOf(keys);
    const goesOn = (): boolean => failures.length === 0 && !signal.aborted;
    const work = async (): Promise<void> => {
      while (groups.length > 0 && goesOn()) {
        const group = groups.shift()!;
        if (group.length === 1) await this.#put(group[0]!, replacesAnyType);
        else if (!(await this.#putTogether(group))) groups.unshift(...group.map((key) => [key]));
      }
    };
    const attempt = () => work().catch((error: unknown) => failures.push(error));
    await Promise.all(Array.from({ length: concurrency }, attempt));
    // An unknown outcome decides the exit status, as it does in a batch.
    if (failures.length > 0)
      throw failures.find((error) => error instanceof UnknownOutcomeError) ?? failures[0];
    signal.throwIfAborted();
  }

  #operationOf({ key, value, ttlMs, expiresAtMs }: NativeKey): Put {
    const { keepsExisting = false, clock = Date.now } = this.#options;
    const condition = keepsExisting ? ({ kind: 'absent' } as const) : undefined;
    const leftMs = expiresAtMs === undefined ? ttlMs : Math.max(1, expiresAtMs - clock());
    return { kind: 'put', key, value, condition, ttlMs: leftMs };
  }

  /**
   * Returns false if the cluster has rejected the group, and so stored none of it. The keys are then
   * sent singly, so that each gets its own outcome, and an error names the key that causes it.
   */
  async #putTogether(keys: readonly NativeKey[]): Promise<boolean> {
    const statements = keys.map((key) => this.#operationOf(key));
    const all = { kind: 'transaction', checks: [], statements, onError: 'abort' } as const;
    const { deadlineMs } = this.#options;
    const reply = await this.#client.send(all, { deadlineMs }).catch((error: unknown) => {
      if (error instanceof OmnikvError && !UNANSWERED.includes(error.exit)) return undefined;
      throw error;
    });
    if (reply?.kind !== 'committed') return false;
    this.#putWork += keys.length;
    this.#putCount += keys.length;
    return true;
  }

  async #put(item: NativeKey, replacesAnyType: boolean): Promise<void> {
    const { keepsExisting = false, deadlineMs } = this.#options;
    const { key } = item;
    const put = this.#operationOf(item);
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

function groupsOf(keys: readonly NativeKey[]): (readonly NativeKey[])[] {
  const groups: NativeKey[][] = [];
  let sizeBytes = Infinity;
  for (const key of keys) {
    sizeBytes += sizeOf(key);
    if (sizeBytes <= GROUP_BYTES) groups.at(-1)!.push(key);
    else {
      groups.push([key]);
      sizeBytes = sizeOf(key);
    }
  }
  return groups;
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
