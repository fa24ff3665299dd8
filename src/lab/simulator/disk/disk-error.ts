/** The errors of the simulated disk. Like Node's, they have the errno name in `code`. */

import type { FileSystemError } from '../../../core/base/platform/ports/index.ts';

export type DiskErrorCode =
  | 'EBADF'
  | 'EEXIST'
  | 'EINVAL'
  | 'EIO'
  | 'EISDIR'
  | 'ENOENT'
  | 'ENOSPC'
  | 'ENOTDIR'
  | 'ENOTEMPTY';

export function diskError(code: DiskErrorCode, action: string, path: string): FileSystemError {
  return Object.assign(new Error(`${code}: ${action} '${path}'`), { code });
}
