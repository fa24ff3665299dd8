/**
 * Every incident in the bug bank is caught by a small test of its own, and by a recorded seed if
 * the simulator can see it.
 */

import { describe, expect, it } from 'vitest';

import { loaderOf } from './loader.ts';
import type * as Bank from './mutants.ts';

// The `kill` functions must share their modules with the mutants, so they use the same loader.
const { MUTANTS } = await loaderOf('')<typeof Bank>('test/bugbank/mutants.ts');

/** These errors mean that the mutated code does not even run, which proves nothing. */
const BROKEN = /^(?:TypeError|ReferenceError|SyntaxError)$/;

describe('the bug bank', () => {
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
