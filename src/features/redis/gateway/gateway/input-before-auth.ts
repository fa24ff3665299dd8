/** Bounds what a client may send, since it connected or reset, while it is not authenticated. */

import {
  MAX_REDIS_BYTES_BEFORE_AUTH,
  MAX_REDIS_COMMANDS_BEFORE_AUTH,
} from '../../../../core/base/limits.ts';

export class InputBeforeAuth {
  sizeBytes = 0;
  #commandCount = 0;

  get hasTooManyBytes(): boolean {
    return this.sizeBytes > MAX_REDIS_BYTES_BEFORE_AUTH;
  }

  /**
   * Counts one call of the parser, and returns whether the client is within the limits. The bytes
   * count only when all were parsed, because a large pipeline may follow an AUTH.
   */
  admit(hasRequest: boolean): boolean {
    if (!hasRequest) return !this.hasTooManyBytes;
    return ++this.#commandCount <= MAX_REDIS_COMMANDS_BEFORE_AUTH;
  }
}
