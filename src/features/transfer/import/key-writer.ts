/**
 * Writes Redis keys to a cluster, each whole or not at all (G52). Small keys share a transaction, and
 * several transactions share a batch. A large key is built as a draft.
 */

import { assertRule } from '../../../core/base/assert.ts';
import type { Client, SendOptions } from '../../../core/client/index.ts';
import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { OmnikvError, UnknownOutcomeError } from '../../../core/base/errors.ts';
import { DEFAULT_COMMAND_TIMEOUT_MS } from '../../../core/base/limits.ts';
import { MAX_GRANT_PREFIX_BYTES } from '../../../core/store/kv/model/format-constants.ts';
import { unitBytes, type Unit } from '../../redis/engine/batch/batch.ts';
import type { Arguments } from '../../redis/engine/model/command.ts';
import {
  describeKey,
  errorOfRejection,
  RejectionError,
  runWrites,
  unitOf,
  workOf,
  type Answer,
  type KeyPiece,
  type KeyPlace,
  type PackedKey,
} from '../../redis/key-readers/index.ts';
import { KeyTally } from './compare.ts';
import { additionOf, KeyDraft, newDraftName } from './key-draft.ts';
import { unpack } from './packed-key.ts';
import {
  commandsOf,
  commandsOfPacked,
  effectBytesOf,
  expiryCommands,
  transactionsOf,
  type WriteMode,
} from './write-commands.ts';

export interface WriterOptions extends Pick<SendOptions, 'deadlineMs'> {
  /** Leaves the keys alone that the cluster has. */
  readonly keepsExisting?: boolean | undefined;
  /** Directs a transaction to a place that no client sees, where a large key needs no draft. */
  readonly stage?: (db: number, commands: readonly Arguments[]) => Unit;
}

type PiecePlace = Pick<KeyPiece, 'db' | 'key' | 'part'>;

/** The commands that store one key. */
interface KeyWrite {
  readonly commands: readonly Arguments[];
  readonly place: KeyPlace;
  readonly work: number;
}

/** A unit that ends with the commands of its keys. */
interface Run {
  readonly unit: Unit;
  readonly keys: readonly KeyWrite[];
}

/** A run this long makes the cost of a transaction negligible, and still delays no other client. */
const RUN_KEYS = 128;
const RUN_BYTES = 32 * 1_024;
const BATCH_BYTES = 128 * 1_024;
/** The leader executes one batch while the nodes store another. */
const BATCHES_IN_FLIGHT = 3;
/** A collection with more effects than this would delay other clients if it were one transaction. */
const SMALL_KEY_BYTES = 512 * 1_024;
/** A timeout that suits ordinary keys is too short to replicate a large value. */
const BYTES_PER_EXTRA_SECOND = 1_024 * 1_024;

/** The caller awaits each call before the next. A call rejects if an earlier write has failed. */
export class KeyWriter {
  /** The keys that are stored. */
  keyCount = 0;
  /** The sum of `workOf` over the pieces that are done. */
  doneWork = 0;
  /** The keys that `keepsExisting` has left alone. */
  readonly kept = new KeyTally();
  readonly #client: Pick<Client, 'sender'>;
  readonly #options: WriterOptions;
  readonly #unitOf: typeof unitOf;
  readonly #draftName = newDraftName();
  #isRestricted: boolean | undefined;
  /** The first pieces of the current key, while it may turn out to be small. */
  #held: KeyPiece[] = [];
  /** The last piece, if its key has more. */
  #previous: PiecePlace | undefined;
  #keyBytes = 0;
  #draft: KeyDraft | 'kept' | undefined;
  /** The keys of the next run, which are all in one database, and the estimated size of their effects. */
  #keys: KeyWrite[] = [];
  #runBytes = 0;
  /** The next batch. */
  #runs: Run[] = [];
  #sizeBytes = 0;
  readonly #inFlight: Promise<void>[] = [];
  #failure: Error | undefined;

  constructor(client: Pick<Client, 'sender'>, options: WriterOptions) {
    this.#client = client;
    this.#options = options;
    this.#unitOf = options.stage ?? ((db, commands) => unitOf(db, commands, true));
  }

  async write(item: KeyPiece | PackedKey): Promise<void> {
    const mode = { keepsExisting: this.#options.keepsExisting === true };
    if ('leaf' in item && !mode.keepsExisting) {
      this.#previous = undefined;
      this.#add(item, commandsOfPacked(item), workOf(item), item.leaf.length);
    } else await this.#writePiece('leaf' in item ? unpack(item) : item, mode);
    if (this.#sizeBytes >= BATCH_BYTES) await this.#dispatchFull();
  }

  /** Adds a unit that concerns one key. Units may run in any order until the next `flush`. */
  async send(unit: Unit, place: KeyPlace): Promise<void> {
    this.#addRun({ unit, keys: [{ commands: unit.commands, place, work: 1 }] });
    if (this.#sizeBytes >= BATCH_BYTES) await this.#dispatchFull();
  }

  /** Resolves when everything is stored. */
  async flush(): Promise<void> {
    this.#endRun();
    await this.#dispatch(0);
  }

  /** Ends a failed or interrupted import: the counts become final, and no draft remains. */
  async settle(): Promise<void> {
    await Promise.all(this.#inFlight);
    if (typeof this.#draft === 'object') await this.#draft.discard();
  }

  async #writePiece(piece: KeyPiece, mode: WriteMode): Promise<void> {
    checkSequence(this.#previous, piece);
    this.#previous = piece.isLast ? undefined : { db: piece.db, key: piece.key, part: piece.part };
    if (piece.part === 0) {
      this.#held = [];
      this.#keyBytes = 0;
    }
    const held = this.#held;
    held.push(piece);
    const isString = piece.content.type === 'string';
    if (!isString) this.#keyBytes += effectBytesOf(piece);
    if (this.#keyBytes > SMALL_KEY_BYTES) {
      for (const each of held.splice(0)) await this.#writeLarge(each, mode);
    } else if (piece.isLast) {
      assertRule(held.length === piece.part + 1, 'G52', 'a transaction lacks a part of its key');
      const commands =
        mode.keepsExisting && !isString
          ? additionOf(held, await this.#nameOfDraft(piece))
          : commandsOf(held, mode);
      const work = held.reduce((sum, each) => sum + workOf(each), 0);
      this.#add(piece, commands, work, isString ? piece.content.value.length : this.#keyBytes);
    }
  }

  /** A key that would fill a run by itself gets one of its own. */
  #add(
    { db, key }: KeyPlace,
    commands: readonly Arguments[],
    work: number,
    valueBytes: number,
  ): void {
    const sizeBytes = key.length + valueBytes;
    if (this.#keys[0]?.place.db !== db || this.#runBytes + sizeBytes > RUN_BYTES) this.#endRun();
    this.#keys.push({ commands, place: { db, key }, work });
    this.#runBytes += sizeBytes;
    if (this.#keys.length === RUN_KEYS || this.#runBytes >= RUN_BYTES) this.#endRun();
  }

  #endRun(): void {
    if (this.#keys.length > 0) this.#addRun(this.#runOf(this.#keys));
    this.#keys = [];
    this.#runBytes = 0;
  }

  #runOf(keys: readonly KeyWrite[]): Run {
    const commands: Arguments[] = [];
    for (const key of keys) for (const command of key.commands) commands.push(command);
    return { unit: this.#unitOf(keys[0]!.place.db, commands), keys };
  }

  #addRun(run: Run): void {
    this.#runs.push(run);
    this.#sizeBytes += unitBytes(run.unit);
  }

  async #writeLarge(piece: KeyPiece, mode: WriteMode): Promise<void> {
    if (this.#failure !== undefined) await this.flush();
    if (this.#options.stage === undefined) {
      if (piece.part === 0) this.#draft = await this.#openDraft(piece, mode);
      const draft = this.#draft!;
      if (draft !== 'kept') await draft.add(piece);
      if (piece.isLast) {
        this.#count(piece, draft === 'kept' ? null : await draft.publish(piece));
        this.#draft = undefined;
      }
    } else {
      // A scan may repeat a key, whose earlier version must not arrive between these transactions.
      if (piece.part === 0) await this.flush();
      for (const commands of [...transactionsOf(piece, piece.key), expiryCommands(piece)]) {
        if (commands.length > 0) await this.#runAlone(piece, commands);
      }
      if (piece.isLast) this.keyCount += 1;
    }
    this.doneWork += workOf(piece);
  }

  async #openDraft({ db, key }: KeyPlace, mode: WriteMode): Promise<KeyDraft | 'kept'> {
    const place = { db, key };
    const run = (commands: readonly Arguments[]) => this.#runAlone(place, commands);
    // A draft must not take the space that the keys before it need.
    await this.flush();
    if (mode.keepsExisting && (await run([['EXISTS', key]])) === 1) return 'kept';
    const name = await this.#nameOfDraft(place);
    return new KeyDraft({
      place,
      name,
      ...mode,
      run,
      timeoutMsOf: (bytes) => this.#timeoutMsOf(bytes),
    });
  }

  /** A draft stays outside the application's prefixes, unless the user is confined to one. */
  async #nameOfDraft({ db, key }: KeyPlace): Promise<ByteString> {
    const name = this.#draftName;
    this.#isRestricted ??=
      (await this.#run([unitOf(db, [['EXISTS', name]])], 0))[0] instanceof RejectionError;
    return this.#isRestricted ? `${key.slice(0, MAX_GRANT_PREFIX_BYTES)}:${name}` : name;
  }

  /** Only one large value is in flight at a time. */
  #dispatchFull(): Promise<void> {
    return this.#dispatch(this.#sizeBytes < BYTES_PER_EXTRA_SECOND ? BATCHES_IN_FLIGHT - 1 : 0);
  }

  /** Sends the batch, and waits until at most `maxInFlight` are unanswered. */
  async #dispatch(maxInFlight: number): Promise<void> {
    const inFlight = this.#inFlight;
    if (this.#failure === undefined) {
      inFlight.push(
        this.#runBatch(this.#runs, this.#sizeBytes).catch((error: unknown) => this.#fail(error)),
      );
    }
    this.#runs = [];
    this.#sizeBytes = 0;
    while (inFlight.length > (this.#failure === undefined ? maxInFlight : 0))
      await inFlight.shift();
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** The keys of a rejected run are sent again one by one, so that the error names the key that causes it. */
  async #runBatch(runs: readonly Run[], sizeBytes: number): Promise<void> {
    const answers = await this.#run(
      runs.map(({ unit }) => unit),
      sizeBytes,
    );
    const singles: Run[] = [];
    for (const [at, run] of runs.entries()) {
      const answer = answers[at]!;
      if (run.keys.length === 1) this.#settleKey(run.keys[0]!, outcomeOf(answer));
      else if (Array.isArray(answer)) this.#settleRun(run, answer as readonly Answer[]);
      else for (const key of run.keys) singles.push(this.#runOf([key]));
    }
    if (singles.length > 0) await this.#runBatch(singles, sizeBytes);
  }

  #settleRun({ keys }: Run, answers: readonly Answer[]): void {
    let at = keys.reduce((from, { commands }) => from - commands.length, answers.length);
    for (const key of keys)
      this.#settleKey(key, outcomeOf(answers.slice(at, (at += key.commands.length))));
  }

  #settleKey({ place, work }: KeyWrite, outcome: Answer): void {
    if (outcome instanceof RejectionError) this.#failure ??= cannotStore(place, outcome);
    else this.#count(place, outcome);
    this.doneWork += work;
  }

  async #runAlone(place: KeyPlace, commands: readonly Arguments[]): Promise<Answer> {
    const unit = this.#unitOf(place.db, commands);
    const outcome = outcomeOf((await this.#run([unit], unitBytes(unit)))[0]!);
    if (outcome instanceof RejectionError) throw cannotStore(place, outcome);
    return outcome;
  }

  #run(units: readonly Unit[], sizeBytes: number): Promise<readonly Answer[]> {
    return runWrites(this.#client, units, { deadlineMs: this.#timeoutMsOf(sizeBytes) });
  }

  #timeoutMsOf(sizeBytes: number): number {
    const { deadlineMs = DEFAULT_COMMAND_TIMEOUT_MS } = this.#options;
    return deadlineMs + Math.floor(sizeBytes / BYTES_PER_EXTRA_SECOND) * 1_000;
  }

  #count(place: KeyPlace, outcome: Answer): void {
    if (outcome === null && this.#options.keepsExisting === true) this.kept.add(place);
    else this.keyCount += 1;
  }

  /** An unknown outcome decides the exit status, as it does in a batch. */
  #fail(error: unknown): void {
    if (this.#failure === undefined || error instanceof UnknownOutcomeError)
      this.#failure = error as Error;
  }
}

/** A source that is read a second time may have changed, so this is no assertion. */
function checkSequence(previous: PiecePlace | undefined, piece: PiecePlace): void {
  const { db, key, part } = piece;
  if (part === 0 || (previous?.db === db && previous.key === key && previous.part === part - 1))
    return;
  const message = `cannot store ${describeKey(piece)}: the source lacks its part ${part - 1}`;
  throw new OmnikvError('OMNIKV_INVALID_VALUE', message, {
    suggestions: ['Check that the source is intact and does not change, then import it again.'],
  });
}

/** The first rejection among the answers of a transaction, or else its last answer. */
function outcomeOf(answer: Answer): Answer {
  if (!Array.isArray(answer)) return answer;
  const answers = answer as readonly Answer[];
  return answers.find((each) => each instanceof RejectionError) ?? answers.at(-1) ?? null;
}

function cannotStore(place: KeyPlace, rejection: RejectionError): Error {
  return errorOfRejection(`cannot store ${describeKey(place)}`, rejection);
}
