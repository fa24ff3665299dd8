/** The real `AsyncFiles`. Each call uses one thread of the pool at a time. */

import { open, rename, rm, statfs, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';

import type { AsyncFiles } from '../ports/async-files.ts';
import { freeBytesOf, nodeFileSystem } from './node-file-system.ts';

function syncDirectory(path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    nodeFileSystem.startDirectorySync(path, (error) => (error ? reject(error) : resolve()));
  });
}

/** The asynchronous form of `replaceFile`, for a file with one writer at a time. */
export async function replaceFileAsync(
  path: string,
  content: Uint8Array | string,
  { isDurable = true }: { readonly isDurable?: boolean } = {},
): Promise<undefined> {
  const temporary = `${path}.tmp`;
  await rm(temporary, { force: true });
  try {
    await writeFile(temporary, content, { flag: 'wx', mode: 0o600, flush: isDurable });
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => undefined);
    throw error;
  }
  if (isDurable) await syncDirectory(dirname(path));
}

async function create(path: string): Promise<undefined> {
  await (await open(path, 'wx', 0o600)).close();
}

/** Calls `done` outside the promise, so that an exception in it is an uncaught one. */
function settle<Result>(call: Promise<Result>, done: (result: Result | Error) => void): void {
  const deliver = (result: Result | Error): void => process.nextTick(done, result);
  call.then(deliver, deliver);
}

export const nodeAsyncFiles: AsyncFiles = {
  create: (path, done) => settle(create(path), done),
  replace: (path, bytes, done) => settle(replaceFileAsync(path, bytes), done),
  freeBytes: (path, done) => settle(statfs(path).then(freeBytesOf), done),
};
