/**
 * The protocol of a replacement, which `omnikv undo` and `import --replace` share: stage the source, ask,
 * exchange it with the selected keys in one log entry, save the previous keys, and drop them.
 *
 * The caller may die at any step, and run again (G78). Every error says on which side of the exchange it
 * happened.
 */

import { advice, omnikv, type Advice } from '../../../core/base/advice/index.ts';
import { adviceOf, EXIT, OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import type { Scheduler } from '../../../core/base/platform/ports/index.ts';
import type { OwnedLibrary } from '../../../core/store/kv/redis/libraries.ts';
import type { Client, SendOptions } from '../../../core/client/index.ts';
import { clusterExchange, readLeaderClock, RejectionError } from '../../redis/key-readers/index.ts';
import { compareNames, KeyTally } from './compare.ts';
import { compareValues } from './compare-values.ts';
import { predictPause, type PauseCause } from './exchange-pause.ts';
import { rejectChanged, type ImportData } from './import-data.ts';
import { compareLibraries } from './libraries.ts';
import { ReplacementClient, type Replacement } from './replacement-client.ts';

type Change = 'add' | 'replace' | 'remove';

/** What a replacement would change now. Clients may change that until the exchange. */
export interface Preview {
  readonly keys: Readonly<Record<Change, KeyTally>>;
  /** The keys that already equal those of the source. */
  readonly unchangedCount: number;
  readonly libraries: Readonly<Record<Change, readonly OwnedLibrary[]>>;
  /** Set if the exchange may stop the clients for more than a second. */
  readonly pause?: PauseCause | undefined;
}

export type ReplaceStep = 'waiting' | 'staging' | 'comparing' | 'exchanging';

export type ReplaceEvent =
  /** An earlier run of the same command has made the exchange, so this run only saves the keys. */
  | { readonly kind: 'resumed'; readonly replacement: Replacement }
  | { readonly kind: 'exchanged'; readonly data: ImportData; readonly preview: Preview };

export interface SaveOptions<Saved> {
  /** Stores the replaced keys durably. They are dropped from the cluster only if this resolves (G50). */
  readonly save: (id: string) => Promise<Saved>;
  /** Returns the command with which a user saves the replaced keys, in the same place if there is one. */
  readonly saveAdvice: (saved?: Saved) => Advice;
}

export interface ReplaceOptions<Saved> extends SaveOptions<Saved> {
  readonly client: Client;
  /** How long the cluster may take to answer, until the staging has begun. */
  readonly deadlineMs: number;
  /** Default: real time. */
  readonly scheduler?: Scheduler;
  /** Must differ in each run. */
  readonly id: string;
  /** A digest of the source and the selection, by which a repeat recognises an earlier run. */
  readonly command: string;
  /** Returns the digests that an earlier release may have given to the same command. */
  readonly formerCommands?: () => Promise<readonly string[]>;
  /** False if the source may hold other data in each run, as standard input does. */
  readonly isRepeatable: boolean;
  readonly interruption: {
    readonly signal: AbortSignal;
    /** Returns undefined unless the signal has aborted. */
    error(message: string, suggestions: Advice[]): OmnikvError | undefined;
  };
  /** Opens the source, narrowed to the selection. A repeat after the exchange does not call this. */
  readonly open: () => Promise<ImportData>;
  /** Asks for consent when all keys are staged. The replacement is cancelled unless this returns true. */
  readonly confirm: (data: ImportData, preview: Preview) => Promise<boolean>;
  /** Runs a step that may take long. `share` says how much is done, from 0 to 1. */
  readonly step: <Result>(
    step: ReplaceStep,
    work: () => Promise<Result>,
    share?: () => number,
  ) => Promise<Result>;
  readonly report: (event: ReplaceEvent) => void;
}

const REPEAT = 'Run the same command again.';
const NO_SPACE_ADVICE = [
  'Replace a smaller selection at a time, with --db N or --only PREFIX.',
  'If the keys would fill the nodes by themselves, first give the nodes more memory or disk space.',
];

/** Returns the result of `save`. */
export async function replaceKeys<Saved>(options: ReplaceOptions<Saved>): Promise<Saved> {
  const { client, deadlineMs, scheduler, report } = options;
  const replacements = new ReplacementClient(client, deadlineMs, scheduler);
  const current = await replacements.current();
  if (current?.phase === 'exchanged') {
    const isSame =
      current.command === options.command ||
      (await options.formerCommands?.())?.includes(current.command) === true;
    if (!isSame || !options.isRepeatable) throw busy(current, options);
    report({ kind: 'resumed', replacement: current });
    return await finish(replacements, current.id, options);
  }
  const data = await options.open();
  try {
    const preview = await prepare(replacements, data, options).catch(async (cause: unknown) => {
      throw await cancel(replacements, cause, options);
    });
    await options.step('exchanging', () => exchange(replacements, data, options));
    report({ kind: 'exchanged', data, preview });
  } finally {
    data.close();
  }
  return await finish(replacements, options.id, options);
}

export async function previewReplacement(
  client: Pick<Client, 'send'>,
  data: ImportData,
  options: SendOptions,
  notedCount?: number,
): Promise<Preview> {
  const cluster = clusterExchange(client, options);
  const { extra: remove, exists } = await compareNames(cluster, data);
  const [add, existing] = [new KeyTally(), new KeyTally()];
  for (const place of data.keys()) (exists?.(place) === true ? existing : add).add(place);
  const libraries = await compareLibraries(cluster, data);
  const pause = await predictPause(client, data, { add, existing, remove }, options, notedCount);
  const preview = { keys: { add, replace: existing, remove }, libraries, pause };
  if (exists === undefined) return { ...preview, unchangedCount: 0 };
  const clock = await readLeaderClock(client, options);
  const { different } = await compareValues(cluster, data, clock, exists);
  const unchangedCount = existing.count - different.count;
  return { ...preview, keys: { add, replace: different, remove }, unchangedCount };
}

/** Moves the keys that a replacement has replaced out of the cluster. Any admin may do that. */
export async function saveAndDrop<Saved>(
  replacements: ReplacementClient,
  id: string,
  { save, saveAdvice }: SaveOptions<Saved>,
): Promise<Saved> {
  const saved = await save(id);
  await replacements.end(id, 'exchanged').catch((cause: unknown) => {
    throw new StillHeldError(
      'OMNIKV_PARTLY_DONE',
      `the replaced keys are saved, but the cluster may still hold them: ${reasonOf(cause)}`,
      { suggestions: [saveAdvice(saved)], cause },
    );
  });
  return saved;
}

class StillHeldError extends OmnikvError {}

/** Stages all keys and gets the consent. No client sees any of this. */
async function prepare<Saved>(
  replacements: ReplacementClient,
  data: ImportData,
  options: ReplaceOptions<Saved>,
): Promise<Preview> {
  const { id, command, step } = options;
  const { signal } = options.interruption;
  const plan = { command, selection: data.scope, undo: data.undo };
  const other = await step('waiting', () => replacements.begin(id, plan, signal));
  if (other !== undefined) throw busy(other, options);
  await step(
    'staging',
    () => replacements.stage(id, data, signal),
    () => replacements.stagedCount / Math.max(1, data.keyCount),
  );
  const preview = await step('comparing', () =>
    previewReplacement(replacements.persistentClient(signal), data, {}, replacements.notedCount),
  );
  if (!(await options.confirm(data, preview))) {
    throw new OmnikvError('OMNIKV_INTERRUPTED', 'the answer was not yes', {
      suggestions: ['--db N and --only PREFIX narrow the selection.'],
    });
  }
  await step('comparing', () => rejectChanged(data));
  signal.throwIfAborted();
  return preview;
}

async function exchange<Saved>(
  replacements: ReplacementClient,
  { scope }: ImportData,
  options: ReplaceOptions<Saved>,
): Promise<void> {
  try {
    await replacements.exchange(options.id, scope);
  } catch (cause) {
    const isRejected = cause instanceof OmnikvError && cause.exit !== EXIT.unknownOutcome;
    if (isRejected) throw await cancel(replacements, cause, options);
    if (!(await settleExchange(replacements, options.id, cause))) throw unchanged(cause, options);
  }
}

/** Returns whether an exchange without a reply has happened, and makes sure that it cannot happen later. */
async function settleExchange(
  replacements: ReplacementClient,
  id: string,
  cause: unknown,
): Promise<boolean> {
  let advice = `${REPEAT} It does not replace them twice.`;
  try {
    if ((await replacements.current())?.id === id)
      return (await replacements.end(id, 'staging'))?.id === id;
    // The staged keys have expired, or another admin has saved the result of the exchange.
    advice = 'Check the keys before you run the same command again.';
  } catch {
    // The error below reports the first failure.
  }
  const message = `the keys were replaced completely or not at all: ${reasonOf(cause)}`;
  throw new OmnikvError('OMNIKV_UNKNOWN_OUTCOME', message, { suggestions: [advice], cause });
}

async function finish<Saved>(
  replacements: ReplacementClient,
  id: string,
  options: ReplaceOptions<Saved>,
): Promise<Saved> {
  try {
    return await saveAndDrop(replacements, id, options);
  } catch (cause) {
    if (cause instanceof StillHeldError) throw cause;
    const message = 'the keys are replaced, but this command has not saved the previous ones';
    const suggestions = [omnikv`replaced`, options.saveAdvice()];
    throw (
      options.interruption.error(message, suggestions) ??
      new OmnikvError('OMNIKV_PARTLY_DONE', `${message}: ${reasonOf(cause)}`, {
        suggestions,
        cause,
      })
    );
  }
}

/** Drops the staged keys, and returns the error to throw. If the cluster cannot be told, they expire. */
async function cancel<Saved>(
  replacements: ReplacementClient,
  cause: unknown,
  options: ReplaceOptions<Saved>,
): Promise<unknown> {
  await replacements.end(options.id, 'staging').catch(() => undefined);
  return unchanged(cause, options);
}

function unchanged<Saved>(cause: unknown, { interruption }: ReplaceOptions<Saved>): unknown {
  const message = 'nothing was replaced';
  const interrupted = interruption.error(message, [REPEAT]);
  if (interrupted !== undefined || !(cause instanceof OmnikvError)) return interrupted ?? cause;
  // No client sees a staged key, so a write of one with an unknown outcome has changed nothing.
  const isUnknown = cause.exit === EXIT.unknownOutcome;
  let suggestions =
    isUnknown || cause.code === 'OMNIKV_OPERATIONS_FAILED' ? [REPEAT] : adviceOf(cause);
  if (cause.cause instanceof RejectionError && cause.cause.code === 'MISCONF')
    suggestions = NO_SPACE_ADVICE;
  return new OmnikvError(
    isUnknown ? 'OMNIKV_UNREACHABLE' : cause.code,
    `${message}: ${cause.message}`,
    { suggestions, cause },
  );
}

function busy<Saved>({ phase }: Replacement, { saveAdvice }: SaveOptions<Saved>): OmnikvError {
  if (phase === 'staging')
    return new OmnikvError('OMNIKV_CLUSTER_BUSY', 'another undo or import --replace is running');
  return new OmnikvError(
    'OMNIKV_CLUSTER_BUSY',
    'the cluster still holds the keys that another undo or import has replaced',
    {
      suggestions: [
        saveAdvice(),
        advice`To lose them for good instead: ${omnikv`replaced --discard --yes`}`,
      ],
    },
  );
}
