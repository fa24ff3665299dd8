/** Helpers for direct I/O (O_DIRECT): block alignment, and detecting file systems that lack it. */

import * as fs from 'node:fs';

import type { FileSystemError } from '../ports/index.ts';

/** A multiple of the logical block size of every common disk, and equal to its physical one. */
export const BLOCK_BYTES = 4_096;

/** Undefined on systems without direct I/O. */
export const { O_DIRECT }: Partial<Pick<typeof fs.constants, 'O_DIRECT'>> = fs.constants;

const REFUSALS: ReadonlySet<string | undefined> = new Set(['EINVAL', 'ENOTSUP', 'EOPNOTSUPP']);

/**
 * Runs `access`, and returns undefined if the file system does not support direct I/O. Some file
 * systems report that at `open`, and others only at the first read.
 */
export function ifSupported(access: () => number): number | undefined {
  try {
    return access();
  } catch (error) {
    if (REFUSALS.has((error as FileSystemError).code)) return undefined;
    throw error;
  }
}

/** Opens an existing file for direct reads and writes. Returns undefined if that is unsupported. */
export function openDirectly(path: string, flags = 0): number | undefined {
  if (O_DIRECT === undefined) return undefined;
  return ifSupported(() => fs.openSync(path, fs.constants.O_RDWR | O_DIRECT | flags));
}

export function alignUp(length: number): number {
  return Math.ceil(length / BLOCK_BYTES) * BLOCK_BYTES;
}
