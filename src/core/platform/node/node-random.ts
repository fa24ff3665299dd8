/**
 * The Random port on a real machine: bytes from the kernel, fractions for jitter.
 *
 * Nonces come from `bytes`, so two processes never draw the same one.
 */

import process from 'node:process';

import type { Random } from '../ports/index.js';

export const nodeRandom: Random = {
  // Loaded on first use: it takes a megabyte, and a node never needs it.
  bytes: (count: number): Uint8Array =>
    new Uint8Array(process.getBuiltinModule('node:crypto').randomBytes(count)),
  fraction: () => Math.random(),
};
