import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';

import {
  forgetResults,
  keepResults,
  keptResults,
  recordResults,
} from '../../scripts/release/kept-results.js';
import { testDirectory } from '../support/temporary-directory.ts';

const [a, b] = ['a', 'b'].map((file) => ({ file, failures: [] }));
let root;

beforeEach(() => {
  root = testDirectory();
  mkdirSync(join(root, 'scripts/release/results'), { recursive: true });
  writeFileSync(join(root, 'scripts/release/results/lab.json'), JSON.stringify({ a, b }));
});

describe('the committed results of a part', () => {
  it('count in a clone that has not run that part', () => {
    expect([keptResults('lab', root), keptResults('hosts', root)]).toEqual([{ a, b }, {}]);
  });

  it('keep the source of each passed file, the totals and the flaky files in their record', () => {
    const facts = { commit: 'one', trees: ['tree'], version: '2.0.0', node: 'v24', isShort: true };
    const passed = { ...facts, seconds: 3, passed: 2, failures: [] };
    recordResults(
      'lab',
      [
        { ...passed, file: 'a' },
        { ...passed, file: 'b', isRepeat: true },
        { ...passed, file: 'c', commit: 'two' },
        { ...passed, file: 'd', failures: [{}] },
      ],
      root,
    );
    expect(Object.values(keptResults('lab', root))).toMatchObject([
      { ...facts, file: 'a', seconds: 3, passed: 4, isRepeat: false },
      { ...facts, file: 'b', seconds: 3, passed: 0, isRepeat: true },
      { ...facts, file: 'c', commit: 'two' },
    ]);
  });

  it('give way to a later failure of one file, and still count for the others', () => {
    const failed = { ...b, failures: [{ message: 'wrong' }] };
    keepResults('lab', [failed], root);
    expect(keptResults('lab', root)).toEqual({ a, b: failed });
  });

  it('do not count once the part has started again from the beginning', () => {
    forgetResults('lab', root);
    keepResults('lab', [a], root);
    expect(keptResults('lab', root)).toEqual({ a });
  });
});
