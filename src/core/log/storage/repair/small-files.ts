/** Keeps IDENTITY and `members.json` in memory, because a start rejects damage to either (D50). */

import { isShortage } from '../../../base/system-error.ts';
import type { FileStatus, FileSystem } from '../../../base/platform/ports/index.ts';
import { replaceFile } from '../../../base/platform/replace-file.ts';
import { IDENTITY_FILE, MEMBERSHIP_FILE } from '../directory/data-directory.ts';
import { readMembershipFile } from '../directory/membership-file.ts';
import type { DirectoryIdentity } from '../format/identity.ts';
import { stampOf } from './needed-files.ts';
import { readDirId } from './ownership.ts';

interface SmallFile {
  readonly path: string;
  /** The storage itself may replace the file, so any valid contents are accepted. */
  readonly isValid: () => boolean;
  intact?: { readonly stamp: string; readonly bytes: Uint8Array };
}

export class SmallFiles {
  readonly #fileSystem: FileSystem;
  readonly #files: readonly SmallFile[];

  constructor(fileSystem: FileSystem, path: string, { dirId, pid }: DirectoryIdentity) {
    this.#fileSystem = fileSystem;
    const hasMembership = (): boolean => {
      try {
        // A directory that was created without an identity has the pid 0.
        return readMembershipFile(fileSystem, path)?.pid === pid || pid === 0;
      } catch (error) {
        if (isShortage(error)) throw error;
        return false;
      }
    };
    this.#files = [
      { path: `${path}/${IDENTITY_FILE}`, isValid: () => readDirId(fileSystem, path) === dirId },
      { path: `${path}/${MEMBERSHIP_FILE}`, isValid: hasMembership },
    ];
  }

  get paths(): string[] {
    return this.#files.map(({ path }) => path);
  }

  /** Returns the files that were intact and no longer are, and remembers the intact ones. */
  findDamaged(statusOf: (path: string) => FileStatus | undefined): string[] {
    const damaged: string[] = [];
    for (const file of this.#files) {
      const stamp = stampOf(statusOf(file.path));
      if (stamp === (file.intact?.stamp ?? '')) continue;
      if (file.isValid()) file.intact = { stamp, bytes: this.#fileSystem.readFile(file.path) };
      else if (file.intact !== undefined) damaged.push(file.path);
    }
    return damaged;
  }

  /** Writes a file that `findDamaged` has returned. */
  restore(path: string, setAside: (path: string) => void): void {
    const { bytes } = this.#files.find((file) => file.path === path)!.intact!;
    replaceFile(this.#fileSystem, path, bytes, { beforeRename: () => setAside(path) });
  }
}
