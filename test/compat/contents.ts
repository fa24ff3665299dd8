/** Compares an export with every key and TTL that was recorded from the same data. */

import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { expect } from 'vitest';

import { wallClockMs } from '../support/until.ts';
import { IS_RECORDING, releaseFile } from './package-under-test.ts';

/** For each key, a digest of its type and value, and then its TTLs and those of its fields. */
export type Contents = Record<string, readonly [digest: string, ...ttlsMs: number[]]>;

/** The longer TTLs of the recordings end in the year 3000, so their deadline is what stays the same. */
const CENTURY_MS = 36_500 * 86_400_000;
/** A TTL runs on while a test uses its cluster. The shortest recorded one has 30 days. */
const TOLERANCE_MS = 3_600_000;

/** `nowMs` is the time from which the export's long TTLs count. */
export function contentsOf(exported: string, nowMs = wallClockMs()): Contents {
  const contents: Contents = {};
  for (const line of exported.split('\n').filter((each) => each !== '')) {
    const ttlsMs: number[] = [];
    const { op, db, key, type, value } = JSON.parse(line, (name, field) => {
      if (name === 'ttlMs') ttlsMs.push(field > CENTURY_MS ? nowMs + field : field);
      return typeof field === 'object' && field !== null && 'ttlMs' in field && name !== ''
        ? 'expires'
        : field;
    });
    const digest = createHash('sha256').update(JSON.stringify([op, type, value]));
    const name = `${db ?? type ?? 0} ${typeof key === 'string' ? key : JSON.stringify(key)}`;
    contents[name] = [digest.digest('hex').slice(0, 12), ...ttlsMs];
  }
  return contents;
}

function pathOf(commit: string): string {
  return releaseFile(commit, 'contents.json');
}

export function recordedContents(commit: string): Record<string, Contents> {
  return existsSync(pathOf(commit)) ? JSON.parse(readFileSync(pathOf(commit), 'utf8')) : {};
}

/** Returns the keys that are missing, extra or different. */
export function differingKeys(found: Contents, expected: Contents): string[] {
  const isSame = (a: Contents[string] | undefined, b: Contents[string] | undefined) =>
    a?.length === b?.length &&
    a!.every((field, at) =>
      typeof field === 'number'
        ? Math.abs(field - Number(b![at])) < TOLERANCE_MS
        : field === b![at],
    );
  return Object.keys({ ...found, ...expected }).filter((key) => !isSame(found[key], expected[key]));
}

/** With OMNIKV_RECORD, this adds a source that has no recording. It never changes one. */
export function expectContents(
  commit: string,
  source: string,
  exported: string,
  nowMs?: number,
): void {
  const [found, recorded] = [contentsOf(exported, nowMs), recordedContents(commit)];
  if (IS_RECORDING && recorded[source] === undefined) {
    recorded[source] = found;
    const lines = Object.entries(recorded).map((entry) =>
      entry.map((part) => JSON.stringify(part)).join(': '),
    );
    writeFileSync(pathOf(commit), `{\n${lines.join(',\n')}\n}\n`);
  }
  expect(Object.keys(recorded[source] ?? {}), `the recording of ${source}`).not.toEqual([]);
  expect(differingKeys(found, recorded[source]!), source).toEqual([]);
}
