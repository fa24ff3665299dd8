/**
 * What all direct access (O_DIRECT) has in common: whole blocks, and file systems that refuse it.
 */

import * as fs from 'node:fs';

import type { FileSystemError } from '../ports/index.js';

/** A multiple of the logical block of every common disk, and its physical one. */
export const BLOCK_BYTES = 4_096;

/** Only some systems have it. */
export const { O_DIRECT }: Partial<Pick<typeof fs.constants, 'O_DIRECT'>> = fs.constants;

const REFUSALS: ReadonlySet<string | undefined> = new Set(['EINVAL', 'ENOTSUP', 'EOPNOTSUPP']);

/**
 * Undefined if the file system has no direct access. Some say so at `open`, some at the first read.
 */
export function ifTaken(access: () => number): number | undefined {
  try {
    return access();
  } catch (error) {
    if (REFUSALS.has((error as FileSystemError).code)) return undefined;
    throw error;
  }
}

/** The descriptor of an existing file, for reading and writing; undefined if it is refused. */
export function openDirectly(path: string, flags = 0): number | undefined {
  if (O_DIRECT === undefined) return undefined;
  return ifTaken(() => fs.openSync(path, fs.constants.O_RDWR | O_DIRECT | flags));
}

export function alignUp(length: number): number {
  return Math.ceil(length / BLOCK_BYTES) * BLOCK_BYTES;
}
