import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';

import { ROOT } from '../style/sources.ts';

/** Copies a folder of `test/fixtures/`, and replaces each `.gz` file of the copy by its content. */
export function unpackFixture(fixture: string, directory: string): void {
  cpSync(join(ROOT, 'test/fixtures', fixture), directory, { recursive: true });
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  for (const name of names.filter((each) => each.endsWith('.gz'))) {
    const path = join(directory, name);
    writeFileSync(path.slice(0, -'.gz'.length), gunzipSync(readFileSync(path)));
    rmSync(path);
  }
}
