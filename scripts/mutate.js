/**
 * Mutation testing of one module: `npm run mutate -- kv`. The report is reports/mutation/MODULE.html.
 *
 * On a busy machine: OMNIKV_MUTATE_WORKERS=1 nice -n 10 npm run mutate -- kv
 */

import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

const [moduleName, ...rest] = process.argv.slice(2);
const isIn = (layer) =>
  ['src/core', 'test'].every((root) => existsSync(join(root, layer, moduleName)));
if (moduleName === undefined || !readdirSync('src/core').some(isIn)) {
  process.stderr.write(
    `usage: npm run mutate -- MODULE, where src/core/LAYER/MODULE and test/LAYER/MODULE exist\n`,
  );
  process.exit(64);
}
const manifest = createRequire(import.meta.url).resolve('@stryker-mutator/core/package.json');
const stryker = join(dirname(manifest), 'bin/stryker.js');
const { status } = spawnSync(process.execPath, [stryker, 'run', ...rest], {
  stdio: 'inherit',
  env: { ...process.env, OMNIKV_MUTATE_MODULE: moduleName },
});
process.exit(status ?? 1);
