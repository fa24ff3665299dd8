/**
 * The part that the archiver has in start, recover, restart and stop. Its failure never keeps a command
 * from its nodes (Y64). If the directory is left without a working archiver, the command fails afterwards.
 */

import {
  advice,
  launch,
  omnikv,
  startNodes,
  type Advice,
} from '../../../core/base/advice/index.ts';
import { adviceOf, OmnikvError } from '../../../core/base/errors.ts';
import { printable } from '../../../core/base/text.ts';
import type { BackupConfig } from '../cluster/backup-config.ts';
import {
  awaitArchiver,
  restartArchiver,
  startArchiver,
  stopArchiver,
  type StartedArchiver,
} from '../cluster/archiver-process.ts';
import {
  configuredLocation,
  findArchiver,
  isBackupConfigured,
} from '../cluster/archiver-record.ts';
import { identifyCluster, type Cluster } from '../../../core/cluster/index.ts';
import type {
  Choice,
  ReportStop,
  Started,
  StoppedNodes,
} from '../../../cli/extension/command-feature.ts';
import type { JsonObject, Output } from '../../../cli/terminal/output.ts';
import { runStep } from '../../../cli/terminal/progress.ts';
import { checkStoppedArchive, type StoppedArchive } from './stopped-archive.ts';

export interface ArchiverStart {
  /** The settings of `--backup`. */
  readonly flags?: BackupConfig | undefined;
  /** Whether the word `backup` is among the arguments. */
  readonly isNamed?: boolean;
  readonly isRestart?: boolean;
  readonly isForeground?: boolean;
  /** Set if the command has failed already or goes on running, so that a warning is all it can give. */
  readonly onlyWarns?: boolean;
  /** Without a leader, only the archiver's settings can be checked. */
  readonly hasLeader: boolean;
  readonly timeoutMs: number;
}

/** A command that is not about the backup waits only this long for news of it. */
const BRIEF_WAIT_MS = 2_000;

/** A command waits this long to learn whether the archiver can work. Another writer renews its lease within that time. */
const OPEN_MS = 15_000;

const CHECKING = "checking the backup's settings";

const OWN_ARCHIVE = advice`To give this cluster an archive of its own: ${launch(omnikv`start --backup PLACE`)}`;
const NO_ARCHIVE = advice`To run without a backup: ${omnikv`backup --no-archive`}`;

const STATES: Readonly<Record<StartedArchiver['state'], string>> = {
  waiting: 'it begins as soon as it reaches a leader',
  starting: 'it has not caught up yet',
  running: 'the archive is up to date',
  standby: "it stands by until another writer's lease ends",
  failing: 'it keeps trying',
};

/**
 * Does nothing in a directory without a backup. The result has a failure if the archiver cannot work.
 * An outage of the store is no such failure.
 */
export async function ensureArchiver(
  output: Output,
  cluster: Cluster,
  start: ArchiverStart,
): Promise<Started> {
  const { flags, isNamed = false } = start;
  if (flags === undefined && !isBackupConfigured(cluster)) return { render: () => ({}) };
  try {
    const started = await (flags
      ? turnOn(output, cluster, flags, start)
      : startAndAwait(output, cluster, start));
    const location = (await configuredLocation(cluster)) ?? null;
    return { render: () => render(output, started, location) };
  } catch (error) {
    if (!(error instanceof OmnikvError) || flags !== undefined || isNamed) throw error;
    const json = { backup: { outcome: 'failed', problem: error.message } };
    // A restart keeps a working archiver if its successor could not work.
    const kept = start.isRestart === true ? await findArchiver(cluster) : undefined;
    if (start.onlyWarns !== true && (kept === undefined || kept.state === 'failing'))
      return { render: () => json, failure: withoutBackup(error, start.hasLeader) };
    const warnAndReport = () => {
      warn(output, `the backup has a problem: ${error.message}`, adviceOf(error));
      return json;
    };
    return { render: warnAndReport };
  }
}

function withoutBackup(cause: OmnikvError, hasLeader: boolean): OmnikvError {
  const state = hasLeader
    ? 'the cluster serves, but it'
    : 'the nodes have started, but the cluster';
  const message = `${state} has no backup: ${cause.message}`;
  return new OmnikvError('OMNIKV_PARTLY_DONE', message, { suggestions: adviceOf(cause), cause });
}

/** Settings with which the archiver fails do not replace the earlier ones. */
async function turnOn(
  output: Output,
  cluster: Cluster,
  flags: BackupConfig,
  start: ArchiverStart,
): Promise<StartedArchiver> {
  const { prepareBackup } = await import('./backup-settings.ts');
  const old = await configuredLocation(cluster);
  const running = await findArchiver(cluster);
  const change = await runStep(output, CHECKING, () =>
    prepareBackup(output, cluster, flags, running),
  );
  const isChanged = change.apply();
  const started = await startAndAwait(output, cluster, { ...start, isRestart: isChanged }).catch(
    async (error: unknown) => {
      if (!isChanged) throw error;
      change.revert();
      const isUntouched =
        running !== undefined && running.osPid === (await findArchiver(cluster))?.osPid;
      if (!isUntouched)
        await (old === undefined ? stopArchiver(cluster) : restartArchiver(cluster, start));
      const isBorrowed = running?.hasInheritedSecret === true && !running.isSupervised;
      if (!isUntouched && isBorrowed && !process.env.AWS_SECRET_ACCESS_KEY)
        output.warn(
          'the archiver no longer has its AWS_SECRET_ACCESS_KEY, and may fail without it',
        );
      output.note(
        old === undefined ? 'the backup stays off' : 'the backup keeps its earlier settings',
      );
      throw error;
    },
  );
  if (old !== undefined && old !== flags.location)
    output.note(
      advice`the earlier archive stays as it is; if status warns about it: ${omnikv`backup ${old} --no-archive`}`,
    );
  return started;
}

async function startAndAwait(
  output: Output,
  cluster: Cluster,
  start: ArchiverStart,
): Promise<StartedArchiver> {
  const { flags, isNamed = false, isRestart = false, hasLeader, timeoutMs } = start;
  const running = await findArchiver(cluster);
  const isFailing = running?.state === 'failing';
  const namesBackup = flags !== undefined || isNamed;
  // `turnOn` has tried changed settings before it stored them.
  const isTried = flags !== undefined && isRestart;
  if (running !== undefined && !isTried && (isFailing ? running.hasInheritedSecret : isRestart)) {
    const { requireReplaceable } = await import('./backup-settings.ts');
    await runStep(output, CHECKING, () => requireReplaceable(cluster, running));
  }
  const waitMs = namesBackup ? timeoutMs : BRIEF_WAIT_MS;
  const openMs = start.onlyWarns === true ? 0 : Math.min(timeoutMs, OPEN_MS);
  const started = await runStep(output, 'starting the archiver', async () => {
    // This terminal may have the variables that a failing archiver lacks.
    const { outcome } = await (isRestart || isFailing ? restartArchiver : startArchiver)(
      cluster,
      start,
    );
    return {
      ...(await awaitArchiver(cluster, hasLeader ? waitMs : 0, openMs, hasLeader)),
      outcome,
    };
  });
  if (started.state !== 'failing' || started.failure === undefined) return started;
  const { code, message, suggestions, advice: given = suggestions } = started.failure;
  // The advice for a copy already fits this command.
  const isForeign = code === 'OMNIKV_IDENTITY_MISMATCH' && !identifyCluster(cluster).copy;
  throw new OmnikvError(code, message, {
    suggestions: [...(isForeign ? [OWN_ARCHIVE] : given), NO_ARCHIVE],
  });
}

function render(output: Output, started: StartedArchiver, location: string | null): JsonObject {
  const { outcome, osPid, state, failure } = started;
  const details = `(process ${osPid}) for ${printable(location ?? 'config/backup.toml')}`;
  if (outcome === 'started') output.line(`archiver started ${details}; ${STATES[state]}`);
  else output.note(`the archiver is already running ${details}`);
  if (failure !== undefined) warn(output, `the backup has a problem: ${failure.message}`);
  return { backup: { outcome, osPid, location, state, problem: failure?.message ?? null } };
}

/**
 * The nodes must still run, so that the archiver can fetch the last writes. The returned
 * function says what the archive holds.
 */
export async function stopChosenArchiver(
  output: Output,
  cluster: Cluster,
  choice: Choice,
  timeoutMs?: number,
): Promise<ReportStop> {
  const running = choice === 'no' ? undefined : await findArchiver(cluster);
  if (choice === 'no' || (choice !== 'named' && !running && !isBackupConfigured(cluster)))
    return () => Promise.resolve({});
  const isSupervised = running?.isSupervised === true;
  if (isSupervised && choice === 'named') {
    throw new OmnikvError(
      'OMNIKV_USAGE',
      'the archiver belongs to omnikv run, which would start it again',
      {
        suggestions: [advice`To turn the backup off: ${omnikv`backup --no-archive`}`],
      },
    );
  }
  const stop = () =>
    runStep(output, 'archiving the last writes', () => stopArchiver(cluster, timeoutMs)).catch(
      (error: unknown) => {
        if (!(error instanceof OmnikvError) || choice === 'named') throw error;
        warn(output, `the archiver has not stopped: ${error.message}`);
        return 'failed' as const;
      },
    );
  // A supervised archiver stops with its node.
  const outcome = running === undefined ? 'alreadyDown' : isSupervised ? 'stopped' : await stop();
  return async (nodes) => {
    const hasStoppedNodes = nodes?.report.nodes.some((node) => node.outcome !== 'alreadyDown');
    if (running === undefined && hasStoppedNodes !== true) {
      if (choice !== 'named') return {};
      output.note('the archiver was already down');
      return { backup: { outcome, isComplete: false } };
    }
    const stopped = nodes?.isWholeCluster === true ? nodes.report : undefined;
    const archive = await checkStoppedArchive(cluster, running, stopped);
    const until = archive.untilMs === undefined ? null : new Date(archive.untilMs).toJSON();
    if (archive.kind === 'complete') {
      const state = stopped ? 'is up to date' : `has the writes up to ${until ?? 'this stop'}`;
      output.line(`archiver ${outcome}; the archive ${state}`);
    } else {
      if (outcome === 'stopped' || outcome === 'killed') output.line(`archiver ${outcome}`);
      if (running?.state !== 'standby' || stopped)
        warn(output, describeLack(archive, until), [howToComplete(nodes)]);
    }
    const missing = archive.kind === 'behind' && { missingEntries: archive.entryCount };
    return { backup: { outcome, isComplete: archive.kind === 'complete', until, ...missing } };
  };
}

function howToComplete(nodes: StoppedNodes | undefined): Advice {
  return nodes?.isWholeCluster === true
    ? advice`to complete the archive, start the cluster without its clients, and then stop it again: ${startNodes()}`
    : advice`to continue the archive: ${nodes ? startNodes() : omnikv`start backup`}`;
}

function describeLack(
  archive: Exclude<StoppedArchive, { kind: 'complete' }>,
  until: string | null,
): string {
  const writes = until === null ? 'the last writes' : `the last writes, after ${until}`;
  switch (archive.kind) {
    case 'empty':
      return 'the archive has no state to restore';
    case 'behind':
      return `the archive lacks ${writes} (${archive.entryCount} of the nodes' log entries)`;
    case 'unconfirmed':
      return `the archive may lack ${writes}: ${archive.reason}`;
  }
}

/** Under --json, the result has the same facts. */
function warn(output: Output, text: string, remedies: readonly Advice[] = []): void {
  if (!output.isJson) output.warn(text);
  for (const remedy of remedies) output.note(remedy);
}
