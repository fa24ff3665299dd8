/** The data-directory guards of one test, which are exclusive among the users of this object. */

import { OmnikvError } from '../../src/core/base/errors.ts';
import type { DirectoryGuard, HeldGuard } from '../../src/core/base/platform/ports/index.ts';

export class MemoryGuard implements DirectoryGuard {
  readonly #held = new Set<string>();

  acquire(directoryIdentity: string): Promise<HeldGuard> {
    if (this.#held.has(directoryIdentity)) {
      return Promise.reject(new OmnikvError('OMNIKV_DATA_IN_USE', directoryIdentity));
    }
    this.#held.add(directoryIdentity);
    return Promise.resolve({
      release: () => {
        this.#held.delete(directoryIdentity);
        return Promise.resolve();
      },
    });
  }

  get heldCount(): number {
    return this.#held.size;
  }
}
