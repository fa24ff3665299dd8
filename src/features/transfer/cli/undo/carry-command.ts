/** Carries the newer jobs after the exchange of `omnikv undo`. Any run of the command can do or finish it. */

import {
  advice,
  again,
  elsewhere,
  omnikv,
  type Advice,
} from '../../../../core/base/advice/index.ts';
import { adviceOf, OmnikvError, reasonOf } from '../../../../core/base/errors.ts';
import { printable } from '../../../../core/base/text.ts';
import { persistentClient, type Client } from '../../../../core/client/index.ts';
import { backupSource, saveBackup } from '../../../backup/snapshots/index.ts';
import { loadSavedKeys, selectedKeysIn } from '../../import/index.ts';
import { checkNewFile, isBucketUrl } from '../../../backup/object-store/index.ts';
import { ALL_DATABASES } from '../../../redis/key-readers/index.ts';
import {
  cannotCarry,
  carryJobs,
  jobsToCarry,
  listState,
  prepareCarrying,
  readProgress,
  restsOf,
  type Carrying,
  type Entry,
  type PastStates,
  type Rest,
} from '../../undo/index.ts';
import { applyBucketFlags } from '../../../backup/cli/bucket-flags.ts';
import { hidePath } from '../../../../cli/base/publish-guard.ts';
import { AnsweredError } from '../../../../cli/terminal/answered-error.ts';
import { ask, canAsk } from '../../../../cli/terminal/ask.ts';
import { counted } from '../../../../cli/terminal/counted.ts';
import type { JsonObject } from '../../../../cli/terminal/output.ts';
import { runMeasuredStep, runStep } from '../../../../cli/terminal/progress.ts';
import { describeFailures, noteCarrying, noteUnrecognised, renderCarried } from './render-jobs.ts';
import { fileFor, keyFlagOf, statusOf } from '../save-replaced.ts';
import { openPastAfter, type UndoContext } from './undo-source.ts';

/** Returns a client that outlasts an election, whatever the command's timeout is. */
export function patientClient({ client, flags, interruption: { signal } }: UndoContext): Client {
  return persistentClient(client, { deadlineMs: flags.timeout, signal });
}

export function keepJobsCommand({ history, index }: Entry): Advice {
  const moment = {
    at: false,
    clock: false,
    before: index,
    history: history > 1 ? history : undefined,
  };
  return again({ ...moment, 'keep-jobs': true, 'no-keep-jobs': false });
}

/** Follows the replacement of this run, or that of an interrupted one. Returns fields of the JSON result. */
export async function carryAfterExchange(
  id: string,
  before: Entry | undefined,
  context: UndoContext,
): Promise<JsonObject> {
  if (before === undefined) throw cannotCarry('an older omnikv has replaced the keys', '');
  return await reportingFailure(before, context, async () => {
    const past = await openPastAfter(before, context);
    return await carry(await findNewerJobs(past, { id, before }, context), context);
  });
}

/**
 * Finds the jobs that an earlier run may not have carried, for a command without --keep-jobs. Resolves to
 * undefined if the store has no queues or the moment was no flush, and to the obstacle if there is one.
 */
export async function findUnaskedCarrying(
  undo: Carrying['undo'],
  past: PastStates | undefined,
  context: UndoContext,
): Promise<Carrying | OmnikvError | undefined> {
  try {
    const opened = past ?? (await openPastAfter(undo.before, context));
    if ((await opened.flushAt(undo.before.index, undo.before.history)) === undefined)
      return undefined;
    const work = await findNewerJobs(opened, undo, context);
    return work.hasQueues ? work : undefined;
  } catch (error) {
    if (!(error instanceof OmnikvError) || context.interruption.isInterrupted) throw error;
    return error;
  }
}

/** Without a readable past, only the replaced keys show whether the undo has taken jobs out of their queues. */
export async function requireNoSavedJobs(
  { id, before }: Carrying['undo'],
  obstacle: OmnikvError,
  { flags, key, output }: UndoContext,
): Promise<void> {
  const file = fileFor(id, flags.save);
  const countWaiting = async (): Promise<number> => {
    const saved = await listState(await loadSavedKeys(file, key), ALL_DATABASES);
    return saved.jobs.filter(({ store }) => store.state !== 'running').length;
  };
  const count = await runStep(output, 'counting the jobs', countWaiting).catch((error: unknown) => {
    // The credentials for a bucket may allow only writing.
    if (!(error instanceof OmnikvError)) throw error;
    return undefined;
  });
  if (count === 0) return;
  const jobs = count === undefined ? 'any newer jobs' : counted(count, 'newer job');
  const message = `the flush is undone, but ${jobs} could not be carried: ${obstacle.message}`;
  throw new OmnikvError('OMNIKV_PARTLY_DONE', message, {
    cause: obstacle,
    suggestions: [
      advice`If the nodes or the archive can be read again: ${keepJobsCommand(before)}`,
      `Otherwise import ${printable(file)} into a second cluster, and point a worker at that.`,
    ],
  });
}

/** For a flush that an earlier command has undone. Returns fields of the JSON result. */
export async function finishCarrying(work: Carrying, context: UndoContext): Promise<JsonObject> {
  const { undo } = work;
  const { flags, output, interruption } = context;
  applyBucketFlags(flags, flags.save);
  const record = await readProgress(patientClient(context), undo.id);
  const pending = jobsToCarry(work.plan, record);
  noteCarrying(output, pending);
  if (pending.length > 0 && record === '')
    output.note(
      'if you have already run these jobs from the file that the undo has saved, they would run again',
    );
  if (flags['dry-run'] === true) return { pendingJobs: pending.length };
  interruption.begin();
  try {
    if (pending.length > 0 && flags.yes !== true) {
      const suggestions = [advice`To carry these jobs: ${again({ yes: true })}`];
      if (!canAsk(output))
        throw new OmnikvError(
          'OMNIKV_USAGE',
          'no job was carried, because there is no terminal to ask on',
          { suggestions },
        );
      if (!(await ask(`Carry ${counted(pending.length, 'job')}? [y/N] `, interruption.signal)))
        throw new OmnikvError('OMNIKV_INTERRUPTED', 'no job was carried: the answer was not yes');
    }
    return await reportingFailure(undo.before, context, () => carry(work, context));
  } finally {
    interruption.end();
  }
}

async function reportingFailure(
  before: Entry,
  context: UndoContext,
  work: () => Promise<JsonObject>,
): Promise<JsonObject> {
  try {
    return await work();
  } catch (thrown) {
    const cause = thrown instanceof AnsweredError ? thrown.error : thrown;
    const message = 'the flush is undone, but the carrying of the newer jobs is not finished';
    const repeat = advice`This finishes it, and carries no job twice: ${keepJobsCommand(before)}`;
    const suggestions = [...(cause instanceof OmnikvError ? adviceOf(cause) : []), repeat];
    const error =
      context.interruption.error(message, [repeat]) ??
      new OmnikvError('OMNIKV_PARTLY_DONE', `${message}: ${reasonOf(cause)}`, {
        suggestions,
        cause,
      });
    throw thrown instanceof AnsweredError ? new AnsweredError(error, thrown.answer) : error;
  }
}

export function findNewerJobs(
  past: PastStates,
  undo: Carrying['undo'],
  context: UndoContext,
): Promise<Carrying> {
  return runStep(context.output, 'finding the newer jobs', () =>
    prepareCarrying(past, undo, context.interruption.signal),
  );
}

async function carry(work: Carrying, context: UndoContext): Promise<JsonObject> {
  const { output } = context;
  const { plan, undo } = work;
  let share = 0;
  const onProgress = (done: number): void => void (share = done);
  const carried = await runMeasuredStep(
    output,
    'carrying the jobs',
    () => carryJobs(patientClient(context), undo.id, plan, { onProgress }),
    () => share,
  );
  const answer = renderCarried(output, carried, work);
  const files: string[] = [];
  for (const rest of restsOf(work, carried.jobs)) {
    noteUnrecognised(output, rest.unrecognised);
    files.push(await saveRest(work, rest, context));
  }
  const result = { jobs: { ...answer, files } };
  if (carried.failures.length > 0)
    throw new AnsweredError(describeFailures(carried.failures), result);
  return result;
}

/** Saves the databases of one source without its carried jobs, so that a worker can run the others. */
async function saveRest(
  { undo }: Carrying,
  { index, databases, replay, isOnlyRunning, pendingCount }: Rest,
  { flags, key, output, interruption: { signal } }: UndoContext,
): Promise<string> {
  // The pending jobs only become fewer, so their number identifies them.
  const name = `jobs-${undo.id}-${index}${pendingCount > 0 ? `-pending-${pendingCount}` : ''}.omnikv`;
  const file = fileFor(undo.id, flags.save).replace(/[^/]*$/, name);
  await runStep(output, 'saving the other jobs', async () => {
    try {
      await checkNewFile(file, signal);
    } catch (error) {
      // An earlier run has written the file, whose content depends only on its name.
      if (!isBucketUrl(file) && statusOf(file)?.isFile() !== true) throw error;
      (await backupSource(file, key)).close();
      return;
    }
    const state = await replay();
    await saveBackup(file, (await selectedKeysIn(state, databases)).chunks, { key, signal });
  });
  output.line(`saved the jobs that were not carried in ${printable(file)}`);
  if (!isBucketUrl(file)) await hidePath(output, file);
  if (pendingCount > 0)
    output.note(
      `that file includes ${counted(pendingCount, 'job')} that a later run would carry, so use it only if the carrying cannot be finished`,
    );
  if (isOnlyRunning || pendingCount > 0) return file;
  const directory = `jobs-${index}`;
  output.note(
    'to run the jobs in that file, running ones included, point a worker at a second cluster:',
  );
  for (const command of [
    omnikv`init --nodes 1 --redis --dir ${directory}`,
    omnikv`start --dir ${directory}`,
    omnikv`import ${file} ${keyFlagOf(key?.path)} --dir ${directory}`,
  ])
    output.note(advice`  ${elsewhere(command)}`, { isCommand: true });
  return file;
}
