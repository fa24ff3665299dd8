/** The diagnostic log of a server of the library. It never holds the contents of an entry (Z8). */

import { reasonOf } from '../../base/errors.ts';
import { findLoggerFile } from '../config/logger-file.ts';
import { appendingLogger } from '../../base/platform/node/file-logger.ts';
import { nodeClock } from '../../base/platform/node/node-clock.ts';
import { nodeFileSystem } from '../../base/platform/node/node-file-system.ts';
import type { Logger } from '../../base/platform/ports/index.ts';
import { formatBallot } from '../omnipaxos/model/ballot.ts';
import type { ProtocolObserver } from '../omnipaxos/omnipaxos.ts';
import { ProtocolLog } from '../omnipaxos/protocol-log.ts';

/** Receives a node's events, such as elections and lost connections. `console` is one. */
export interface NodeLogger {
  /** Receives ordinary events. */
  info(event: string, fields?: Readonly<Record<string, unknown>>): void;
  /** Receives events that may need attention. */
  warn(event: string, fields?: Readonly<Record<string, unknown>>): void;
  /** Receives failures. */
  error(event: string, fields?: Readonly<Record<string, unknown>>): void;
}

interface LogSettings {
  readonly pid: number;
  readonly logger?: Logger | undefined;
  readonly loggerFilePath?: string | undefined;
}

/**
 * Returns the program's logger, or else one for its file. The result warns of its first failure and
 * never throws, because an exception during an input would stop the server for good.
 */
export function openServerLog({ pid, logger, loggerFilePath }: LogSettings): Logger | undefined {
  if (logger === undefined && loggerFilePath === undefined) return undefined;
  const name = logger ? 'its logger' : `logger_file_path ${JSON.stringify(loggerFilePath)}`;
  let hasWarned = false;
  const attempt = <Result>(action: () => Result): Result | undefined => {
    try {
      return action();
    } catch (error) {
      if (!hasWarned) printWarning(pid, `it runs, but cannot write to ${name}: ${reasonOf(error)}`);
      hasWarned = true;
      return undefined;
    }
  };
  const place = { fileSystem: nodeFileSystem, directory: '.', pid };
  const target = logger ?? attempt(() => appendingLogger(findLoggerFile(loggerFilePath!, place)));
  if (target === undefined) return undefined;
  const logAt = (level: keyof Logger): Logger['info'] => {
    return (event, fields) => attempt(() => target[level](event, { node: pid, ...fields }));
  };
  return { info: logAt('info'), warn: logAt('warn'), error: logAt('error') };
}

export function loggingObserver(logger: Logger): ProtocolObserver {
  const log = new ProtocolLog({ clock: nodeClock, logger });
  return {
    onEvent: (event) => log.write(event),
    onPromise: (ballot) => logger.info('promised', { ballot: formatBallot(ballot) }),
  };
}

/** Returns a function that prints and logs each distinct warning once. */
export function warningOnce(pid: number, logger: Logger | undefined): (message: string) => void {
  const given = new Set<string>();
  return (message) => {
    if (given.has(message)) return;
    given.add(message);
    printWarning(pid, message);
    logger?.warn('warning', { message });
  };
}

/** `process.emitWarning` prints later, so a loop that never yields would never show it. */
export function printWarning(pid: number, message: string): void {
  // Unlike process.stderr, the console survives a closed pipe.
  console.warn('%s', `omnikv: server ${pid}: ${message}`);
}
