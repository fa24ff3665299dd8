/** Every mutant still fits the source. bank.slow.test.ts checks that each one is caught. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

import { ROOT } from '../style/sources.ts';
import { applyEdits } from './apply-edits.ts';
import { MUTANTS, NOT_APPLICABLE } from './mutants.ts';
import { isWorthRecording, SEEDS } from './seeds.ts';

describe('the bug bank', () => {
  it('gives every incident a number of its own', () => {
    const ids = [...MUTANTS, ...NOT_APPLICABLE].map(({ id }) => id).sort((a, b) => a - b);
    expect(ids).toEqual([...new Set(ids)]);
  });

  it('records only seeds that a test can afford to replay', () => {
    const kept = MUTANTS.filter(
      (each) => SEEDS.has(each.id) && isWorthRecording(each, SEEDS.get(each.id)!),
    );
    expect([...SEEDS.keys()]).toEqual(kept.map(({ id }) => id));
  });

  it.each(MUTANTS)('mutant $id changes exactly one place of each file it names', ({ edits }) => {
    expect(edits.length).toBeGreaterThan(0);
    const files = new Map(edits.map(({ file }) => [file, readFileSync(join(ROOT, file), 'utf8')]));
    for (const edit of edits) files.set(edit.file, applyEdits(files.get(edit.file)!, [edit]));
  });
});
