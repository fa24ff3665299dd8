/**
 * Every incident in the bug bank is caught by a small test of its own, and by a recorded seed if
 * the simulator can see it.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

import { ROOT } from '../style/sources.js';
import { loaderOf } from './loader.js';
import { applyEdits } from './mutant-plugin.js';
import { MUTANTS, NOT_APPLICABLE } from './mutants.js';

/** These errors mean that the mutated code does not even run, which proves nothing. */
const BROKEN = /^(?:TypeError|ReferenceError|SyntaxError)$/;

describe('the bug bank', () => {
  it('gives every incident a number of its own', () => {
    const ids = [...MUTANTS, ...NOT_APPLICABLE].map(({ id }) => id).sort((a, b) => a - b);
    expect(ids).toEqual([...new Set(ids)]);
  });

  it.each(MUTANTS)('mutant $id changes exactly one place of each file it names', ({ edits }) => {
    expect(edits.length).toBeGreaterThan(0);
    const files = new Map(edits.map(({ file }) => [file, readFileSync(join(ROOT, file), 'utf8')]));
    for (const edit of edits) files.set(edit.file, applyEdits(files.get(edit.file)!, [edit]));
  });

  it.each(MUTANTS)('mutant $id is killed: $title', async ({ id, kill }) => {
    await kill(loaderOf(''));
    const failure = await Promise.resolve()
      .then(() => kill(loaderOf(`?mutant=${id}`)))
      .then(
        () => undefined,
        (error: unknown) => error,
      );
    expect(failure, 'nobody noticed').toBeInstanceOf(Error);
    expect((failure as Error).name).not.toMatch(BROKEN);
  });
});
