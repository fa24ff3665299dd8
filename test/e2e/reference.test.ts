/**
 * What an editor shows of the library's symbols, and the API reference made of the same words.
 */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../style/sources.js';

interface Reflection {
  readonly name?: string;
  readonly comment?: { readonly summary: readonly { readonly text: string }[] };
  readonly children?: readonly Reflection[];
  readonly signatures?: readonly Reflection[];
  readonly type?: { readonly declaration?: Reflection };
}

/** `P10`, `H5`: a rule of docs/rules.md, which who reads a tooltip has not at hand. */
const RULE = /\b[A-Z]\d{1,2}\b/;

function docsOf(reflection: Reflection, path = ''): { path: string; text: string }[] {
  const name = `${path}${reflection.name ?? ''}`;
  const text = (reflection.comment?.summary ?? []).map((part) => part.text).join('');
  const { children = [], signatures = [], type } = reflection;
  const declared = type?.declaration === undefined ? [] : [type.declaration];
  const inner = [...children, ...signatures, ...declared];
  return [{ path: name, text }, ...inner.flatMap((child) => docsOf(child, `${name}.`))];
}

it('every public symbol is explained, with every type in its signature, and no rule is cited', () => {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-reference-'));
  try {
    const json = join(directory, 'api.json');
    const typedoc = join(ROOT, 'node_modules/typedoc/bin/typedoc');
    // It fails at the first warning: a symbol without a word, a type that is not exported.
    execFileSync(process.execPath, [typedoc, '--json', json, '--out', join(directory, 'html')], {
      cwd: ROOT,
    });
    const docs = docsOf(JSON.parse(readFileSync(json, 'utf8')) as Reflection);
    expect(docs.length).toBeGreaterThan(300);
    expect(docs.filter(({ text }) => RULE.test(text))).toEqual([]);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});
