import { join, resolve } from 'node:path';

import type { FileSystem } from '../../base/platform/ports/index.ts';

interface LoggerPlace {
  readonly fileSystem: FileSystem;
  /** A relative path starts here. */
  readonly directory: string;
  readonly pid: number;
}

/** If the path is an existing directory or ends in `/`, the log is `node<pid>.log` inside it (Z8). */
export function findLoggerFile(
  loggerFilePath: string,
  { fileSystem, directory, pid }: LoggerPlace,
): string {
  const path = resolve(directory, loggerFilePath);
  const isDirectory = loggerFilePath.endsWith('/') || fileSystem.status(path)?.kind === 'directory';
  return isDirectory ? join(path, `node${pid}.log`) : path;
}
