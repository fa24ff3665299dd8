import { expect, it, onTestFinished, vi } from 'vitest';

import { Output } from '../../../../src/cli/terminal/output.ts';
import { adviseOnFlush } from '../../../../src/features/monitor/cli/flush-advice.ts';

const FLUSH = { atEpochMs: 5_000, index: 7 };
const KEPT = { index: 7, timeMs: 5_000, untilMs: 9_000, keyCount: 1 };
const ARCHIVE = {
  isInherited: false,
  ageMs: 0,
  reportAgeMs: 0,
  windowStartMs: 1_000,
  gapCount: 0,
  error: null,
  keptBytes: 0,
};

it.each([
  ['the nodes have it', { undoableFlush: KEPT, archive: ARCHIVE }, /omnikv undo$/],
  [
    'they have only another one',
    { undoableFlush: { ...KEPT, index: 3 } },
    /omnikv undo --before 3$/,
  ],
  ['the archive has it', { archive: ARCHIVE }, /take it back:\s+omnikv undo ARCHIVE$/],
  [
    'the archive ends before it',
    { archive: { ...ARCHIVE, ageMs: 2 ** 50 } },
    /archiver to catch up/,
  ],
  [
    'the archive began after it',
    { archive: { ...ARCHIVE, windowStartMs: 6_000 } },
    /^No node.*import FILE --replace$/,
  ],
  ['nothing has it', { archive: null }, /^No node.*import FILE --replace$/],
])('why advises what can work after a flush if %s', (_, sources, expected) => {
  let text = '';
  adviseOnFlush(
    new Output({ isJson: false, stdout: { write: (chunk) => (text += String(chunk)) } }),
    FLUSH,
    sources,
  );
  expect(text.trim()).toMatch(expected);
});

it('why promises no undo of a flush that follows the end of the archive by a moment', () => {
  vi.setSystemTime(FLUSH.atEpochMs + 1_000);
  onTestFinished(() => void vi.useRealTimers());
  let text = '';
  adviseOnFlush(
    new Output({ isJson: false, stdout: { write: (chunk) => (text += String(chunk)) } }),
    FLUSH,
    { archive: { ...ARCHIVE, ageMs: 2_000, gapCount: 1 } },
  );
  expect(text).toContain('may have a gap');
  expect(text).not.toContain('take it back');
});
