/**
 * Corruption at rest: changes bytes that were synced long ago.
 *
 * It targets only places where the log must detect it: sealed segments (all log files but the
 * last), the header of the last segment, and snapshots. Corruption of the last records looks like a
 * torn write and is truncated. That is a documented risk (D24), so the simulation must not count it
 * as a failure.
 */

import { hasEqualBytes } from '../../../core/base/bytes.ts';
import type { Prng } from '../base/prng.ts';
import type { FileNode } from './directory.ts';
import { SECTOR_BYTES } from './sectors.ts';
import { visit, type Volume } from './volume.ts';

/** In the last segment, only this many leading bytes are corrupted. */
const HEADER_BYTES = 64;

interface Damageable {
  readonly path: string;
  readonly file: FileNode;
  readonly sizeBytes: number;
}

/** Corrupts one file of an idle disk. Returns a description, or undefined if there is no target. */
export function damageAtRest(volume: Volume, prng: Prng): string | undefined {
  const found = damageableFiles(volume);
  if (found.length === 0) return undefined;
  const target = prng.pick(found);
  const isMisdirected = target.sizeBytes >= 2 * SECTOR_BYTES && prng.chance(0.3);
  return (isMisdirected ? misdirect(target, prng) : undefined) ?? flipBits(target, prng);
}

/** Flips a bit in a snapshot, which may be in use. Returns undefined if there is no snapshot. */
export function damageSnapshot(volume: Volume, prng: Prng): string | undefined {
  const found = damageableFiles(volume).filter(({ path }) => path.endsWith('.snap'));
  return found.length === 0 ? undefined : flipBits(prng.pick(found), prng);
}

function damageableFiles(volume: Volume): readonly Damageable[] {
  const byDirectory = new Map<string, Damageable[]>();
  const snapshots: Damageable[] = [];
  visit(volume.root, '', (node, path) => {
    if (node.kind === 'directory') return;
    const { durableSizeBytes: sizeBytes } = node.contents;
    if (path.endsWith('.snap') && sizeBytes > 0) snapshots.push({ path, file: node, sizeBytes });
    if (!path.endsWith('.seg')) return;
    const directory = path.slice(0, path.lastIndexOf('/'));
    byDirectory.getOrInsert(directory, []).push({ path, file: node, sizeBytes });
  });
  const damageable = [...byDirectory.values()].flatMap((segments) => {
    segments.sort((a, b) => (a.path < b.path ? -1 : 1));
    const last = segments.length - 1;
    return segments
      .map((segment, i) => {
        const sizeBytes = Math.min(segment.sizeBytes, i === last ? HEADER_BYTES : Infinity);
        return { ...segment, sizeBytes };
      })
      .filter(({ sizeBytes }) => sizeBytes > 0);
  });
  return [...damageable, ...snapshots];
}

function flipBits({ path, file, sizeBytes }: Damageable, prng: Prng): string {
  const at = prng.int(0, sizeBytes - 1);
  const mask = 1 << prng.int(0, 7);
  const bytes = file.contents.sectorBytes(Math.floor(at / SECTOR_BYTES));
  const offset = at % SECTOR_BYTES;
  bytes[offset] = bytes[offset]! ^ mask;
  return `bit flipped at ${at} of ${path}`;
}

/** Copies one sector over another of the same file. Returns undefined if the two are equal. */
function misdirect({ path, file, sizeBytes }: Damageable, prng: Prng): string | undefined {
  const sectors = Math.floor(sizeBytes / SECTOR_BYTES);
  const from = prng.int(0, sectors - 1);
  const to = prng.int(0, sectors - 1);
  const source = file.contents.sectorBytes(from);
  const target = file.contents.sectorBytes(to);
  if (hasEqualBytes(source, target)) return undefined;
  target.set(source);
  return `sector ${from} written over sector ${to} of ${path}`;
}
