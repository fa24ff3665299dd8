/**
 * The real `Random`. `bytes` is cryptographically secure, so that the nonces of different processes
 * do not collide. `fraction` is not secure.
 */

import process from 'node:process';

import type { Random } from '../ports/index.ts';

export const nodeRandom: Random = {
  // node:crypto is loaded lazily, because it costs a megabyte and many processes never call this.
  bytes: (count: number): Uint8Array =>
    new Uint8Array(process.getBuiltinModule('node:crypto').randomBytes(count)),
  fraction: () => Math.random(),
};
