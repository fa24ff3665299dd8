/** The requests of a replacement. `replace-keys.ts` decides in which order they are sent. */

import { randomBytes } from 'node:crypto';

import * as z from 'zod/mini';
import { assertRule } from '../../../core/base/assert.ts';
import {
  DEFAULT_SNAPSHOT_TIMEOUT_MS,
  STAGING_RENEWAL_MS,
  STAGING_TAKEOVER_MS,
} from '../../../core/base/limits.ts';
import { realScheduler } from '../../../core/base/platform/node/real-time.ts';
import type { Scheduler, Timer } from '../../../core/base/platform/ports/index.ts';
import { bytesOfValue, valueOfBytes } from '../../../core/store/kv/redis/native-keys.ts';
import { keptNoteOf, KINDS_NOTE, type Phase } from '../../../core/store/kv/redis/replacement.ts';
import type { HiddenCommand, Words } from '../../redis/engine/batch/hidden-command.ts';
import { HIDDEN } from '../../redis/engine/batch/hidden-commands.ts';
import type { Arguments } from '../../redis/engine/model/command.ts';
import { persistentClient, type Client, type SendOptions } from '../../../core/client/index.ts';
import {
  accepted,
  clusterExchange,
  runWrites,
  unitOf,
  type KeyPlace,
  type NativeKey,
} from '../../redis/key-readers/index.ts';
import {
  endsKey,
  placeOf,
  type ImportData,
  type ImportItem,
  type ImportScope,
} from './import-data.ts';
import { KeyWriter } from './key-writer.ts';
import { storeLibraries } from './libraries.ts';

const PLAN = z.object({
  /** A digest of the command's source and flags, by which a repeat recognises its own work. */
  command: z.string(),
  selection: z.object({
    databases: z.readonly(z.array(z.int())),
    prefix: z.string(),
    isNativeOnly: z.boolean(),
  }),
  /** The entry of the cluster's own log before which an undo goes back. 0.6.0 records none. */
  undo: z.optional(
    z.object({ history: z.int(), index: z.int(), isOfEarlierLog: z.optional(z.boolean()) }),
  ),
});

type Plan = z.infer<typeof PLAN>;

export interface Replacement extends Plan {
  readonly id: string;
  readonly phase: Phase;
}

const FEATURE = 'the replacement';
const POLL_MS = 500;
const POLL_COUNT = (STAGING_TAKEOVER_MS + STAGING_RENEWAL_MS) / POLL_MS;

/** The id begins with the time, and is part of the default name of the saved file. */
export function newReplacementId(): string {
  const time = new Date().toISOString().replaceAll(/[-:]|\.\d+/g, '');
  return `${time}-${randomBytes(4).toString('hex')}`;
}

export function parsePlan(text: string): Plan {
  return PLAN.parse(JSON.parse(text));
}

export class ReplacementClient {
  /** The keys that `stage` has sent so far. */
  stagedCount = 0;
  /** The staged native values whose kind needs a note. */
  notedCount = 0;
  readonly #client: Client;
  readonly #deadlineMs: number;
  readonly #scheduler: Scheduler;
  /** Undefined unless the lease is being renewed. */
  #renewal: Timer | undefined;
  /** The replacement whose keys are all stored in the staging area. */
  #stagedId: string | undefined;

  constructor(client: Client, deadlineMs: number, scheduler: Scheduler = realScheduler) {
    this.#client = client;
    this.#deadlineMs = deadlineMs;
    this.#scheduler = scheduler;
  }

  /**
   * Returns a client that outlasts a slow reply or an election whatever the command's timeout is, because
   * a failure would discard the staged keys (G79).
   */
  persistentClient(signal: AbortSignal): Client {
    const options = { deadlineMs: this.#deadlineMs, signal, hasAnswered: true };
    return persistentClient(this.#client, options);
  }

  /** Returns the replacement that is in progress, if any. */
  async current(): Promise<Replacement | undefined> {
    const read = clusterExchange(this.#client, { deadlineMs: this.#deadlineMs });
    const [answer] = await read(0, [HIDDEN.showReplacement.encode([])]);
    return replacementOf(accepted(HIDDEN.showReplacement, answer, FEATURE));
  }

  /**
   * Takes the staging area, and renews its lease until `end` or `exchange`. Waits for as long as it
   * takes to tell that another command has died, and otherwise returns that command's replacement.
   */
  async begin(id: string, plan: Plan, signal: AbortSignal): Promise<Replacement | undefined> {
    for (let count = 0; ; count++) {
      const current = replacementOf(
        await this.#write(HIDDEN.beginReplacement, [id, JSON.stringify(plan)]),
      )!;
      if (current.id === id) break;
      if (current.phase === 'exchanged' || count === POLL_COUNT) return current;
      await new Promise<void>((resolve) => this.#scheduler.after(POLL_MS, resolve));
      signal.throwIfAborted();
    }
    this.#keepRenewing(id);
    return undefined;
  }

  async stage(id: string, data: ImportData, signal: AbortSignal): Promise<void> {
    const stage = HIDDEN.stage.encode([id]);
    const stageNotes = HIDDEN.stage.encode([id, 'notes']);
    const client = this.persistentClient(signal);
    const writer = new KeyWriter(client, {
      deadlineMs: this.#deadlineMs,
      stage: (db, commands) => unitOf(db, [stage, ...commands], true),
    });
    const note = (place: KeyPlace, command: Arguments): Promise<void> =>
      writer.send(unitOf(0, [stageNotes, command], true), place);
    const writeNative = async (item: NativeKey): Promise<void> => {
      const { value, ttlMs, expiresAtMs } = item;
      const place = placeOf(item);
      const content = { type: 'string', value: bytesOfValue(value) } as const;
      await writer.write({ ...place, part: 0, isLast: true, ttlMs, expiresAtMs, content });
      if (value.kind === valueOfBytes(content.value).kind) return;
      this.notedCount += 1;
      await note(place, ['HSET', KINDS_NOTE, place.key, value.kind]);
    };
    await storeLibraries(client, data, {}, [stageNotes]);
    for (const place of data.skippedKeys())
      await note(place, ['SADD', keptNoteOf(place.db), place.key]);
    for await (const run of data.read()) {
      signal.throwIfAborted();
      for (const item of run) {
        assertRule(isInScope(item, data.scope), 'G48', 'a staged key is outside the selection');
        await ('db' in item ? writer.write(item) : writeNative(item));
        if (endsKey(item)) this.stagedCount += 1;
      }
    }
    await writer.flush();
    this.#stagedId = id;
  }

  /** The reply comes when the leader has moved every key, which takes about as long as a snapshot. */
  async exchange(
    id: string,
    { databases, prefix, isNativeOnly }: Plan['selection'],
  ): Promise<void> {
    assertRule(this.#stagedId === id, 'G48', 'keys are exchanged before all of them are staged');
    const keys = isNativeOnly ? 'native' : 'all';
    const deadlineMs = Math.max(this.#deadlineMs, DEFAULT_SNAPSHOT_TIMEOUT_MS);
    this.#stopRenewing();
    // An interrupted command must learn the outcome too, so this replaces the client's signal.
    const options = { deadlineMs, isPersistent: true, signal: new AbortController().signal };
    await this.#write(HIDDEN.exchange, [id, prefix, keys, ...databases], options);
  }

  /** Drops the staging area if the replacement is in this phase. Returns the one that remains. */
  async end(id: string, phase: Phase): Promise<Replacement | undefined> {
    this.#stopRenewing();
    return replacementOf(await this.#write(HIDDEN.endReplacement, [id, phase]));
  }

  #keepRenewing(id: string): void {
    this.#renewal = this.#scheduler.after(STAGING_RENEWAL_MS, () => {
      // The next step reports a lease that is lost.
      this.#write(HIDDEN.stage, [id]).catch(() => undefined);
      this.#keepRenewing(id);
    });
    this.#renewal.unref?.();
  }

  #stopRenewing(): void {
    this.#renewal?.cancel();
    this.#renewal = undefined;
  }

  async #write<Args extends Words, Value>(
    command: HiddenCommand<Args, Value>,
    args: Args,
    options: SendOptions = { deadlineMs: this.#deadlineMs },
  ): Promise<Value> {
    const [answer] = await runWrites(this.#client, [unitOf(0, [command.encode(args)])], options);
    return accepted(command, answer, FEATURE);
  }
}

function isInScope(item: ImportItem, { databases, prefix }: ImportScope): boolean {
  const { db, key } = placeOf(item);
  return databases.includes(db) && key.startsWith(prefix);
}

function replacementOf(
  stored: { phase: Phase; id: string; plan: string } | null,
): Replacement | undefined {
  if (stored === null) return undefined;
  return { phase: stored.phase, id: stored.id, ...parsePlan(stored.plan) };
}
