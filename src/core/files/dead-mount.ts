/**
 * Detects a mount that does not answer, such as one of an NFS server at a lost site. A child process
 * makes the call, because Node.js cannot even exit while one of its threads is blocked in it.
 */

import { once } from 'node:events';

import { OmnikvError } from '../base/errors.ts';
import { formatDuration } from '../base/text.ts';
import { findNode } from '../base/platform/programs/find-node.ts';

/** A disk that must spin up, or an automatic mount, takes a few seconds. */
const ANSWER_MS = 10_000;

/** An NFS client answers `stat` from its cache, but asks the server for `statfs`. Any error is an answer too. */
const PROBE = `const fs = require('node:fs');
fs.writeSync(1, 'started');
fs.statfsSync(process.argv[1]);`;

/** Throws OMNIKV_IO if the file system of the path does not answer. The path need not exist. */
export async function requireAnswer(path: string): Promise<void> {
  const [found, { execa }] = await Promise.all([findNode(), import('execa')]);
  if (found === undefined) return;
  const child = execa(found.node, ['-e', PROBE, '--', path], {
    env: { NODE_OPTIONS: '' },
    stdio: ['ignore', 'pipe', 'ignore'],
    reject: false,
  });
  // The start of Node.js does not count, because it can take long on a busy machine.
  await Promise.race([child, once(child.stdout, 'data')]);
  const late = once(AbortSignal.timeout(ANSWER_MS), 'abort');
  if (await Promise.race([child.then(() => true), late.then(() => false)])) return;
  // Even a killed process may stay blocked, so nothing waits for its exit.
  child.kill('SIGKILL');
  child.stdout.destroy();
  child.nodeChildProcess.unref();
  throw new OmnikvError('OMNIKV_IO', `no answer from ${path} within ${formatDuration(ANSWER_MS)}`, {
    suggestions: ['Check whether a disk or a network mount has stopped responding.'],
  });
}
