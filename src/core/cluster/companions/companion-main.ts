/** The child's side of `companion-process.ts`: its settings, its signals, its log and its exit. */

import { once } from 'node:events';
import { flushCompileCache } from 'node:module';

import { adviceOf, EXIT, OmnikvError, reasonOf } from '../../base/errors.ts';
import {
  readDirectoryLinks,
  type DirectoryLinks,
} from '../../base/platform/node/directory-links.ts';
import { failureFileOf } from '../../config/run-file.ts';
import { machine } from '../../base/platform/machine.ts';
import { FileLogger } from '../../base/platform/node/file-logger.ts';
import { requireNode } from '../../base/platform/node/node-version.ts';
import { nowMs } from '../../base/platform/node/real-time.ts';
import type { Logger } from '../../base/platform/ports/index.ts';
import type { ProcessIdentity } from '../../base/platform/ports/processes.ts';
import type { ReadyMessage, StartMessage } from './companion-process.ts';

const PROGRESS_MS = 1_000;

export interface CompanionContext<Settings = object> {
  readonly directory: string;
  readonly links: DirectoryLinks;
  readonly settings: Settings & StartMessage;
  readonly isSupervised: boolean;
  /** Aborts when the process is to stop. */
  readonly signal: AbortSignal;
  /** `source` marks the lines that a supervised process adds to the output of its node. */
  readonly openLog: (path: string, source: string) => Logger;
  /** Restarts the time that the parent allows until `onReady`. It may be called often. */
  readonly onProgress: () => void;
  readonly onReady: (record: ProcessIdentity) => void;
}

/** Runs `serve` as the whole program, and exits when it settles. */
export function runCompanion<Settings>(
  serve: (context: CompanionContext<Settings>) => Promise<void>,
): void {
  const stopping = new AbortController();
  let logger: FileLogger | undefined;
  let isDetached = false;
  let reportedAtMs = -Infinity;
  const run = async (): Promise<never> => {
    const [settings] = (await once(process, 'message')) as [Settings & StartMessage];
    requireNode();
    const isSupervised = settings.supervisedAs !== undefined;
    const directory = process.argv[2]!;
    await serve({
      directory,
      links: settings.links ? new Map(settings.links) : readDirectoryLinks(directory),
      settings,
      isSupervised,
      signal: stopping.signal,
      openLog(path, source) {
        const copy = isSupervised && { base: { source }, copyTo: process.stderr };
        return (logger = new FileLogger({ path, ...copy }));
      },
      onProgress() {
        if (nowMs() - reportedAtMs < PROGRESS_MS) return;
        reportedAtMs = nowMs();
        void report({ isWorking: true });
      },
      onReady(record) {
        isDetached = !settings.isForeground;
        // Node.js would save new bytecode at the exit, which a killed process never reaches.
        flushCompileCache();
        void report({ record });
      },
    });
    logger?.flushNow();
    process.exit(EXIT.done);
  };
  machine.closeInheritedFiles();
  process.umask(0o077);
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => stopping.abort());
  // Without a listener, SIGHUP would end the process, and SIGUSR1 would open a debugger port.
  for (const signal of ['SIGHUP', 'SIGUSR1'] as const) process.on(signal, () => undefined);
  process.on('disconnect', () => {
    if (!isDetached) stopping.abort();
  });
  run().catch((error: unknown) => fail(error, logger));
}

function report(message: ReadyMessage<ProcessIdentity>): Promise<unknown> {
  return new Promise((resolve) => {
    if (process.connected) process.send?.(message, resolve);
    else resolve(undefined);
  });
}

async function fail(error: unknown, logger: FileLogger | undefined): Promise<never> {
  const known =
    error instanceof OmnikvError ? error : new OmnikvError('OMNIKV_INTERNAL', reasonOf(error));
  const { code, message, exit } = known;
  // Writing to the log of a cluster that is being removed would create its files again.
  if (code === 'OMNIKV_NOT_A_CLUSTER') process.stderr.write(`${code}: ${message}\n`);
  else {
    logger?.error('fatal', { code, error });
    logger?.flushNow();
  }
  await report({ failure: failureFileOf(known, adviceOf(known)) });
  process.exit(exit);
}
