/**
 * Tries the backup's settings in a child process, which gets the environment of a new archiver. A command
 * cannot do that itself: Node.js does not exit while one of its threads waits for a dead mount (Y64).
 */

import { isAbsolute } from 'node:path';

import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import { formatDuration } from '../../../core/base/text.ts';
import type { BackupConfig } from './backup-config.ts';
import { findProgram } from '../../../core/base/platform/programs/own-programs.ts';
import {
  awaitReady,
  companionEnvironment,
} from '../../../core/cluster/companions/companion-process.ts';
import { loadSpawner } from '../../../core/cluster/processes/spawn-detached.ts';
import { ARCHIVER } from './archiver-process.ts';

/** The longest silence. The whole trial takes longer if it must list a large archive. */
const TRIAL_MS = 20_000;

export interface Trial {
  readonly config: BackupConfig;
  /** If false, the trial only reads the files that the settings name, and needs no cluster. */
  readonly usesStore: boolean;
}

/** Throws the reason for which an archiver could not work. */
export async function runTrial(directory: string, trial: Trial): Promise<void> {
  const [program, spawn] = [await findProgram(ARCHIVER.script), await loadSpawner()];
  const spawned = spawn(program.node, [program.script, directory], {
    cwd: trial.usesStore ? directory : '/',
    env: companionEnvironment(ARCHIVER),
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
  });
  const { child } = spawned;
  const kill = (): void => {
    if (child.pid !== undefined) child.kill('SIGKILL');
  };
  const message = { trial, isForeground: true };
  // A blocked child would not notice that this command was interrupted.
  process.once('exit', kill);
  try {
    await awaitReady(ARCHIVER, spawned, message, TRIAL_MS);
  } catch (error) {
    throw errorIdOf(error) === 'OMNIKV_START_TIMEOUT' ? noAnswer(trial) : error;
  } finally {
    process.off('exit', kill);
    kill();
    child.channel?.unref();
    child.unref();
  }
}

function noAnswer({
  config: { location, keyFile, credentialsFile },
  usesStore,
}: Trial): OmnikvError {
  const files = [keyFile, credentialsFile].filter(Boolean);
  const isRead = usesStore || isAbsolute(location) || files.length === 0;
  const places = (isRead ? [location, ...files] : files).join(' or ');
  return new OmnikvError(
    'OMNIKV_IO',
    `no answer from ${places} within ${formatDuration(TRIAL_MS)}`,
    {
      suggestions: ['Check whether a disk, a network mount or a server has stopped responding.'],
    },
  );
}
