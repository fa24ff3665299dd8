/**
 * The doc comments that an editor shows for the library's symbols, and the API reference built from
 * them.
 */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../style/sources.ts';

it('every public symbol is explained, with every type in its signature', () => {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-reference-'));
  try {
    const json = join(directory, 'api.json');
    const typedoc = join(ROOT, 'node_modules/typedoc/bin/typedoc');
    // TypeDoc fails on the first warning, such as an undocumented symbol or an unexported type.
    execFileSync(process.execPath, [typedoc, '--json', json, '--out', join(directory, 'html')], {
      cwd: ROOT,
    });
    expect(readFileSync(json, 'utf8')).toContain('"startCluster"');
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});
