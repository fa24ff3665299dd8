/**
 * `omnikv import --replace`: stages the source, asks, exchanges it with the selected keys in one log
 * entry, and saves what was replaced. Every error says on which side of the exchange it happened.
 */

import { createHash } from 'node:crypto';

import { boolean, integer, string } from '@oclif/core/flags';
import { bytesOfText, textOfBytes } from '../../core/base/codec/byte-string.js';
import { errorIdOf, EXIT, OmnikvError, reasonOf } from '../../core/base/errors.js';
import { REDIS_DATABASES } from '../../core/logic/kv/model/format-constants.js';
import type { Client, SendOptions } from '../../core/runtime/client/index.js';
import {
  compareLibraries,
  describeLibraries,
  findExisting,
  findExtra,
  KeyTally,
  narrow,
  newReplacementId,
  ReplacementClient,
  type ImportData,
  type Replacement,
} from '../../core/tools/import/index.js';
import { checkNewFile, isBucketUrl, resolveLocation } from '../../core/tools/object-store/index.js';
import { clusterExchange, isUrl, RejectionError } from '../../core/tools/redis-transfer/index.js';
import { usageError } from '../base/to-omnikv-error.js';
import { ask, canAsk } from '../terminal/ask.js';
import { counted } from '../terminal/counted.js';
import type { Interruption } from '../terminal/interruption.js';
import { quoteForMessage, type JsonObject, type Output } from '../terminal/output.js';
import { runStep } from '../terminal/progress.js';
import { listKeys } from '../views/render-import.js';
import type { SourceContext, SourceFlags } from './import-sources.js';
import { fileFor, saveCommand, saveFlag, saveReplaced, type SaveContext } from './save-replaced.js';

export function replaceFlags() {
  return {
    replace: boolean({ description: "make the selected keys equal to the source's, in one step" }),
    db: integer({
      description: 'replace only in this database',
      helpValue: 'N',
      min: 0,
      max: REDIS_DATABASES - 1,
    }),
    only: string({ description: 'replace only the keys with this prefix', helpValue: 'PREFIX' }),
    save: saveFlag(' (.)'),
    yes: boolean({ description: 'replace without asking' }),
  };
}

type ReplaceFlags = SourceFlags &
  SaveContext['flags'] & {
    readonly replace: boolean | undefined;
    readonly db: number | undefined;
    readonly only: string | undefined;
    readonly yes: boolean | undefined;
    readonly 'keep-existing': boolean | undefined;
  };

interface ReplaceContext
  extends Pick<SaveContext, 'key' | 'cluster' | 'output'>, Pick<SourceContext, 'withProgress'> {
  readonly source: string;
  readonly argv: readonly string[];
  readonly flags: ReplaceFlags;
  readonly client: Client;
  readonly interruption: Interruption;
}

type Changes = Readonly<Record<'added' | 'replaced' | 'removed', number>>;

const EXAMPLE_COUNT = 5;
/** A command with the same source, time and values of these flags is a repeat. */
const IDENTIFYING_FLAGS = [
  'before',
  'history',
  'prefix',
  'db',
  'only',
  'keep-deadlines',
  'format',
  'encoding',
  'delimiter',
  'quoting',
  'header',
  'key-column',
  'value-column',
];
const SMALLER_SELECTION = 'Replace a smaller selection at a time, with --db N or --only PREFIX.';

export function checkReplaceFlags(flags: ReplaceFlags): void {
  if (flags.replace !== true) {
    const given = (['db', 'only', 'save', 'yes'] as const).find(
      (name) => flags[name] !== undefined,
    );
    if (given !== undefined) throw usageError('import', `--${given} is only for --replace`);
    return;
  }
  if (flags['keep-existing'] === true)
    throw usageError('import', '--replace and --keep-existing exclude each other');
  // An unset variable in a script must not widen the selection.
  const empty = (['only', 'prefix'] as const).find((name) => flags[name] === '');
  if (empty !== undefined)
    throw usageError('import', `--${empty} is empty: omit it to replace all keys`);
}

/** Applies --db and --only. A file of replaced keys may be empty, because it names its selection. */
function selectFrom(
  source: ImportData,
  { db, only = '', prefix }: ReplaceFlags,
  output: Output,
): ImportData {
  if (source.isPartial === true) {
    throw new OmnikvError(
      'OMNIKV_USAGE',
      'the source has only a part of its keys, so --replace would remove the others; nothing was replaced',
      {
        suggestions: ['Import it without --replace, which removes no key.'],
      },
    );
  }
  const databases = db === undefined ? source.scope.databases : [db];
  let data = narrow(source, { databases, prefix: bytesOfText(only), isNativeOnly: false });
  const isUrlOfDatabase = source.isStore && source.isSaved !== true && databases.length === 1;
  if (isUrlOfDatabase || db !== undefined || only !== '' || prefix !== undefined) {
    if (data.libraries.length > 0)
      output.note(
        `left out ${describeLibraries(data.libraries)}, because only a database or a prefix is replaced`,
      );
    data = { ...data, libraries: [], libraryOwners: [] };
  }
  if (data.keyCount > 0 || (data.isSaved === true && data.scope.databases.length > 0)) return data;
  const problem =
    source.keyCount === 0
      ? 'the source has no keys'
      : `the source has ${counted(source.keyCount, 'key')}, but none within --db and --only`;
  throw new OmnikvError('OMNIKV_USAGE', `${problem}; nothing was replaced`, {
    suggestions: [
      source.keyCount === 0
        ? 'Check the source, and the moment of an archive.'
        : '--db and --only match the names in the cluster, which include any --prefix.',
    ],
  });
}

/** A dry run stages nothing, and succeeds without a cluster. Returns the JSON result. */
export async function rehearseReplace(
  source: ImportData,
  flags: ReplaceFlags,
  output: Output,
  connect: () => Promise<Client>,
): Promise<JsonObject> {
  const data = selectFrom(source, flags, output);
  let client: Client | undefined;
  let changes: Changes | undefined;
  try {
    client = await connect();
    changes = await preview(data, client, output, { deadlineMs: flags.timeout });
  } catch (error) {
    if (!(error instanceof OmnikvError || error instanceof RejectionError)) throw error;
    output.note(`compared nothing with a cluster: ${error.message}`);
  } finally {
    client?.close();
  }
  return { ...report(data, output, true), ...changes };
}

function report(data: ImportData, output: Output, dryRun: boolean): JsonObject {
  const { format, keyCount: keys, obstacleCount: skipped } = data;
  const source = `${counted(keys, 'key')} (${format}${skipped > 0 ? `, ${skipped} skipped` : ''})`;
  output.line(`${dryRun ? 'would replace' : 'replaced'} ${describeScope(data.scope)} by ${source}`);
  return { format, keys, imported: dryRun ? 0 : keys, skipped, dryRun };
}

/** Says what a replacement would change now. Clients may change that until the exchange. */
async function preview(
  data: ImportData,
  client: Client,
  output: Output,
  options: SendOptions,
): Promise<Changes> {
  const cluster = clusterExchange(client, options);
  const add = new KeyTally();
  const [replace, remove] = await runStep(output, 'comparing', () =>
    Promise.all([findExisting(cluster, data.keys(), add), findExtra(cluster, data)]),
  );
  output.note(`the selection is ${describeScope(data.scope)}`);
  for (const [verb, { count, named }] of Object.entries({ add, replace, remove })) {
    const keys = count === 0 ? '0 keys' : listKeys({ count, named: named.slice(0, EXAMPLE_COUNT) });
    output.note(`to ${verb}: ${keys}`);
  }
  for (const [verb, libraries] of Object.entries(await compareLibraries(cluster, data)))
    if (libraries.length > 0) output.note(`to ${verb}: ${describeLibraries(libraries)}`);
  return { added: add.count, replaced: replace.count, removed: remove.count };
}

export class ReplaceRun {
  readonly #context: ReplaceContext;
  readonly #replacements: ReplacementClient;
  readonly #command: string;
  readonly #id = newReplacementId();

  constructor(context: ReplaceContext) {
    this.#context = context;
    this.#replacements = new ReplacementClient(context.client, context.flags.timeout);
    this.#command = digestOf(context);
  }

  /** Returns the JSON result. A repeat after the exchange does not read the source. */
  async run(
    withSource: (use: (source: ImportData) => Promise<JsonObject>) => Promise<JsonObject>,
  ): Promise<JsonObject> {
    const { flags, output } = this.#context;
    const current = await this.#replacements.current();
    if (current?.phase === 'exchanged') {
      // Standard input may hold other data in each run, so it never counts as a repeat.
      if (current.command !== this.#command || this.#context.source === '-')
        throw busy(current, flags);
      output.note(
        'an earlier run of this command has replaced the keys; this one only saves the previous ones',
      );
      return { resumed: true, ...(await this.#save(current.id)) };
    }
    await checkNewFile(fileFor(this.#id, flags.save));
    const result = await withSource(async (source) => {
      const data = selectFrom(source, flags, output);
      const changes = await this.#replace(data);
      return { ...report(data, output, false), ...changes };
    });
    return { ...result, resumed: false, ...(await this.#save(this.#id)) };
  }

  async #replace(data: ImportData): Promise<Changes> {
    const { source, flags, output, interruption } = this.#context;
    if (flags.yes !== true && (source === '-' || !canAsk(output))) {
      await this.#preview(data);
      throw new OmnikvError(
        'OMNIKV_USAGE',
        'nothing was replaced, because there is no terminal to ask on',
        {
          suggestions: ['Add --yes to replace these keys.'],
        },
      );
    }
    interruption.begin();
    const changes = await this.#prepare(data).catch(async (cause: unknown) => {
      // If the cluster cannot be told, the staged keys expire.
      await this.#replacements.end(this.#id, 'staging').catch(() => undefined);
      throw this.#unchanged(cause);
    });
    await runStep(output, 'replacing', () => this.#exchange(data));
    return changes;
  }

  async #prepare(data: ImportData): Promise<Changes> {
    const { flags, output, withProgress } = this.#context;
    const { signal } = this.#context.interruption;
    const replacements = this.#replacements;
    const plan = { command: this.#command, selection: data.scope };
    const other = await runStep(output, 'waiting for the staging area', () =>
      replacements.begin(this.#id, plan, signal),
    );
    if (other !== undefined) throw busy(other, flags);
    await withProgress(
      'staging',
      () => replacements.stagedCount / Math.max(1, data.keyCount),
      replacements.stage(this.#id, data, signal),
    );
    const warning = await data.changeWarning();
    if (warning !== undefined) output.warn(warning);
    const changes = await this.#preview(data);
    if (flags.yes !== true) {
      if (!(await ask('Replace them? [y/N] ', signal))) {
        throw new OmnikvError('OMNIKV_INTERRUPTED', 'the answer was not yes', {
          suggestions: ['--db N and --only PREFIX narrow the selection.'],
        });
      }
      await checkNewFile(fileFor(this.#id, flags.save), signal);
    }
    signal.throwIfAborted();
    return changes;
  }

  /** After a failure, ending the staging both prevents a late exchange, and shows whether one happened. */
  async #exchange({ scope }: ImportData): Promise<void> {
    try {
      await this.#replacements.exchange(this.#id, scope);
    } catch (cause) {
      const remaining = await this.#replacements.end(this.#id, 'staging').catch(() => {
        throw new OmnikvError(
          'OMNIKV_UNKNOWN_OUTCOME',
          `the keys were replaced completely or not at all: ${reasonOf(cause)}`,
          {
            suggestions: ['Run the same command again. It does not replace them twice.'],
            cause,
          },
        );
      });
      if (remaining?.id !== this.#id) throw this.#unchanged(cause);
    }
  }

  async #save(id: string): Promise<JsonObject> {
    const { interruption } = this.#context;
    interruption.begin();
    try {
      return await saveReplaced(id, {
        ...this.#context,
        replacements: this.#replacements,
        signal: interruption.signal,
      });
    } catch (cause) {
      if (errorIdOf(cause) === 'OMNIKV_PARTLY_DONE') throw cause;
      const message = 'the keys are replaced, but this command has not saved the previous ones';
      const suggestions = ['omnikv replaced', saveCommand('FILE', this.#context.flags)];
      throw (
        interruption.error(message, suggestions) ??
        new OmnikvError('OMNIKV_PARTLY_DONE', `${message}: ${reasonOf(cause)}`, {
          suggestions,
          cause,
        })
      );
    }
  }

  #preview(data: ImportData): Promise<Changes> {
    const { client, output, flags, interruption } = this.#context;
    return preview(data, client, output, {
      deadlineMs: flags.timeout,
      signal: interruption.signal,
    });
  }

  #unchanged(cause: unknown): unknown {
    const [message, repeat] = ['nothing was replaced', ['Run the same command again.']];
    const interrupted = this.#context.interruption.error(message, repeat);
    if (interrupted !== undefined || !(cause instanceof OmnikvError)) return interrupted ?? cause;
    // No client sees a staged key, so a write of one with an unknown outcome has changed nothing.
    const isUnknown = cause.exit === EXIT.unknownOutcome;
    let suggestions =
      isUnknown || cause.code === 'OMNIKV_OPERATIONS_FAILED' ? repeat : cause.suggestions;
    if (cause.cause instanceof RejectionError && cause.cause.code === 'MISCONF')
      suggestions = [SMALLER_SELECTION];
    return new OmnikvError(
      isUnknown ? 'OMNIKV_UNREACHABLE' : cause.code,
      `${message}: ${cause.message}`,
      { suggestions, cause },
    );
  }
}

export function describeScope({ databases, prefix, isNativeOnly }: ImportData['scope']): string {
  const under = prefix === '' ? '' : ` under ${quoteForMessage(textOfBytes(prefix) ?? prefix)}`;
  if (isNativeOnly) return `all native keys${under}`;
  return `all keys${under} in ${databases.length === REDIS_DATABASES ? 'all databases' : `database ${databases.join(', ')}`}`;
}

/** The digest is stored in the cluster, so it leaves out the user and the password of a URL. */
function digestOf({ source, argv, flags }: ReplaceContext): string {
  const isRedis = isUrl(source) && !isBucketUrl(source);
  const place =
    isRedis || source === '-' ? source.replace(/\/\/.*@/s, '//') : resolveLocation(source);
  const values = new Map(Object.entries(flags));
  // The time counts as it was typed, because "10m ago" is another moment in each run.
  const time = argv.find((word, at) => word.startsWith('--at=') || argv[at - 1] === '--at');
  const identity = [place, time, ...IDENTIFYING_FLAGS.map((name): unknown => values.get(name))];
  return createHash('sha256').update(JSON.stringify(identity)).digest('hex');
}

function busy({ phase }: Replacement, flags: ReplaceFlags): OmnikvError {
  if (phase === 'staging')
    return new OmnikvError('OMNIKV_CLUSTER_BUSY', 'another import --replace is running');
  return new OmnikvError(
    'OMNIKV_CLUSTER_BUSY',
    'the cluster still holds the keys that another import has replaced',
    {
      suggestions: [saveCommand('FILE', flags), 'omnikv replaced --discard --yes'],
    },
  );
}
