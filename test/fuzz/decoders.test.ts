/**
 * Feeds malformed frames to the frame reader and all decoders, a million of them in the long suite
 * (N5, N10).
 *
 * To run more or other frames: npm run soak -- fuzz --frames 20000000 --seed 7
 */

import { expect, it } from 'vitest';

import { sourceFiles } from '../style/sources.ts';
import { sweep } from '../support/sweep.ts';
import { fuzzFrames } from './fuzz-frames.ts';

const FRAMES = Number(process.env.OMNIKV_FUZZ_FRAMES ?? sweep({ part: 30_000, whole: 1_000_000 }));
/** This many frames reach every check of every decoder. */
const ENOUGH_FRAMES = 200_000;
const SEED = process.env.OMNIKV_FUZZ_SEED ?? '1';
const DECODER_FOLDERS = [
  'src/core/base/codec',
  'src/core/store/kv/model',
  'src/core/store/kv/operations',
  'src/core/store/wire',
];
/** Generous, but far too short for a decoder whose work grows faster than its input. */
const TIMEOUT_MS = 60_000 + FRAMES / 5;

const OUT_OF_REACH = [
  // These do not fit in a mutant. test/core/store/wire/limits.test.ts and frame-batch.test.ts cover them.
  'too many items',
  'a command that is too large',
  'more than ${maxItems} items in a frame',
  // test/core/store/kv/malformed-operations.test.ts covers these.
  'a TTL of 0',
  'no tickets',
  'a TTL that is set and kept',
  'a quota that is set and kept',
  'a check without a condition',
  '${reply.kind} does not abort a transaction',
];

/** A pattern for every rejection message in the decoders' source. */
function refusals(): RegExp[] {
  // Snapshot chunks are protected by checksums that no mutant passes.
  const files = sourceFiles(DECODER_FOLDERS).filter(
    ({ path }) => !/snapshot|sparse-rows/.test(path),
  );
  const literals = files.flatMap(({ text }) => {
    const thrown = text.matchAll(
      /new DecodeFailure\(\s*(['`])([^]*?)\1[,\s]*(?:'unsupported')?\)/g,
    );
    const failed = text.matchAll(/(?:this\.fail\(|return )(['`])([a-z][^'`]*)\1/g);
    const unknown = text.matchAll(/throw notKnown\(\s*(['`])([^]*?)\1,?\s*\)/g);
    const whole = [...thrown, ...(text.includes('class FrameReader') ? failed : [])];
    return [
      ...whole.map(([, , message]) => message ?? ''),
      ...Array.from(unknown, ([, , what]) => `${what} is not known`),
    ];
  });
  return literals
    .filter((text) => !OUT_OF_REACH.includes(text) && text !== '${what} is not known')
    .map((text) => {
      const parts = text
        .split(/\$\{[^}]*\}/)
        .map((part) => part.replace(/[.^$*+?()|[\]\\]/g, '\\$&'));
      return new RegExp(`^${parts.join('.+').replace(/\d+/g, 'N')}$`);
    });
}

it(
  `N10: ${FRAMES} malformed frames give a value or a typed error, in bounded memory`,
  async () => {
    const { refused, accepted, incomplete, reasons } = await fuzzFrames({
      frames: FRAMES,
      seed: SEED,
    });
    expect(refused + accepted + incomplete).toBe(FRAMES);
    // Otherwise the mutants would be harmless, or so damaged that they never pass the first check.
    expect(refused / FRAMES).toBeGreaterThan(0.5);
    expect(accepted / FRAMES).toBeGreaterThan(0.02);
    if (FRAMES < ENOUGH_FRAMES) return;
    const reached = [...reasons.keys()];
    const patterns = refusals();
    expect(patterns.length).toBeGreaterThan(25);
    const missed = patterns.filter((pattern) => !reached.some((reason) => pattern.test(reason)));
    expect(missed).toEqual([]);
  },
  TIMEOUT_MS,
);
