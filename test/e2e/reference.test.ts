/**
 * What an editor shows of the library's symbols, and the API reference made of the same words.
 */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../style/sources.js';

it('every public symbol is explained, with every type in its signature', () => {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-reference-'));
  try {
    const json = join(directory, 'api.json');
    const typedoc = join(ROOT, 'node_modules/typedoc/bin/typedoc');
    // It fails at the first warning: a symbol without a word, a type that is not exported.
    execFileSync(process.execPath, [typedoc, '--json', json, '--out', join(directory, 'html')], {
      cwd: ROOT,
    });
    expect(readFileSync(json, 'utf8')).toContain('"startCluster"');
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});
