/**
 * Advice for a failed system call, by its errno. Most failures have nothing to do with the disk.
 */

import { advice, recoverNodes, type Advice } from './advice/index.ts';
import { codeOf, hasCode, isError, OmnikvError, reasonOf } from './errors.ts';

const ACCESS =
  'Check the owner and the permissions of that path (ls -ld), and which user runs omnikv.';
const ADVICE: Readonly<Record<string, Advice>> = {
  ENOSPC: advice`Free space on the disk of that file. If a node has stopped, run ${recoverNodes()}.`,
  EDQUOT: advice`Free space, or raise the quota. If a node has stopped, run ${recoverNodes()}.`,
  EIO: advice`The disk or its connection has failed; dmesg has details. If a node has stopped, wait until the disk works, and run ${recoverNodes()}.`,
  EROFS: { kind: 'makeWritable' },
  EACCES: ACCESS,
  EPERM: ACCESS,
  ENFILE: 'The system has too many open files: close programs, or raise fs.file-max.',
  ENOMEM: 'The system is out of memory: stop other programs, then try again.',
  EAGAIN: 'This user may have reached the limit on processes and threads; ulimit -u shows it.',
  ENOENT: 'Check the path: the file or one of its directories does not exist, or was moved.',
  ENOTDIR: 'Check the path: one of its parts is not a directory.',
  EISDIR: 'Name a file: that path is a directory.',
  ENAMETOOLONG: 'Use a shorter path.',
  ELOOP: 'Check the path: its symbolic links form a loop.',
};

export function adviceForErrno(errno: string): Advice | undefined {
  return Object.hasOwn(ADVICE, errno) ? ADVICE[errno] : undefined;
}

/** Whether a call failed because the disk is full or a disk quota is exhausted. */
export function isOutOfSpace(error: unknown): boolean {
  return hasCode(error, 'ENOSPC') || hasCode(error, 'EDQUOT');
}

/** Whether a connection failed because no server listens at its port or socket file. */
export function hasNoListener({ code }: NodeJS.ErrnoException): boolean {
  return code === 'ECONNREFUSED' || code === 'ENOENT';
}

/** Errnos that indicate a resource limit of the process rather than a disk problem. */
const PROCESS_LIMITS: ReadonlySet<string> = new Set(['EMFILE', 'EFBIG']);

/**
 * Wraps a failed system call in `OMNIKV_PROCESS_LIMIT`, or in `OMNIKV_IO` with advice for its
 * errno. Pass `what` if the message of `cause` does not name the operation.
 */
export function systemError(cause: unknown, what?: string): OmnikvError {
  const reason = reasonOf(cause);
  const message = what === undefined ? reason : `${what}: ${reason}`;
  for (let at = cause; isError(at); at = at.cause) {
    const errno = codeOf(at);
    if (PROCESS_LIMITS.has(errno)) {
      return new OmnikvError('OMNIKV_PROCESS_LIMIT', message, { cause });
    }
    const next = adviceForErrno(errno);
    if (next !== undefined) {
      return new OmnikvError('OMNIKV_IO', message, { suggestions: [next], cause });
    }
  }
  return new OmnikvError('OMNIKV_IO', message, { cause });
}

export function isMissingFile(error: unknown): boolean {
  return hasCode(error, 'ENOENT');
}

/** Whether a call has failed for lack of descriptors or memory, which says nothing about the disk. */
export function isShortage(error: unknown): boolean {
  const { code, cause } = (error ?? {}) as NodeJS.ErrnoException;
  if (code === 'EMFILE' || code === 'ENFILE' || code === 'ENOMEM') return true;
  return cause !== undefined && isShortage(cause);
}
