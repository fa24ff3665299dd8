#!/usr/bin/env node
// The CLI launcher. The plain forms of some verbs skip oclif; src/cli/main.ts handles the rest.
// This file is CommonJS (see ./package.json), because Node's ES module loader is slow to start.

// An old Node.js must get as far as this check, so the whole file keeps to the syntax of Node.js 12.
// Bun and Deno report the version that they imitate. src/core/base/platform/node/node-version.ts has
// the same check for the programs that omnikv spawns.
const OLDEST_NODE = 26;
const { node, bun, deno } = process.versions;
if (Number.parseInt(node, 10) < OLDEST_NODE && bun === undefined && deno === undefined) {
  process.stderr.write(
    `OMNIKV_UNSUPPORTED_PLATFORM: omnikv needs Node.js ${OLDEST_NODE} or later, but ${process.execPath} is ${node}. ` +
      `Install Node.js ${OLDEST_NODE} from https://nodejs.org, and try again.\n`,
  );
  // systemd keeps restarting a node after this status, so the node returns once Node.js is upgraded.
  process.exit(69);
}

const { existsSync, readFileSync, statSync } = require('node:fs');
const { enableCompileCache, wrap } = require('node:module');
const { dirname, join } = require('node:path');
const { Script } = require('node:vm');

const ROOT = dirname(__dirname);
const SHORT_VERBS = ['get', 'put', 'del', 'incr', 'decr', 'cas'];

/**
 * Like `require`, but uses the bytecode that the build saved, if the same Node.js built it. Compiling
 * the file would take longer than the command itself.
 */
function loadShortPath() {
  const filename = join(ROOT, 'dist/short-path.cjs');
  const cachePath = `${filename}.${process.version}-${process.arch}.cache`;
  if (!existsSync(cachePath)) return require(filename);
  const source = wrap(readFileSync(filename, 'utf8'));
  const script = new Script(source, { filename, cachedData: readFileSync(cachePath) });
  const loaded = { exports: {} };
  script.runInThisContext()(loaded.exports, require, loaded, filename, dirname(filename));
  return loaded.exports;
}

/** Follows the rule of `compileCacheDirectory` in src/core/base/platform/programs/own-programs.ts. */
function useCompileCache() {
  const directory = join(ROOT, 'dist/cache');
  if (existsSync(directory) && statSync(directory).uid === (process.geteuid && process.geteuid()))
    enableCompileCache(directory);
}

async function run(given) {
  const isShort = SHORT_VERBS.includes(given[0]);
  const argv = isShort ? await loadShortPath().runShortPath(given) : given;
  useCompileCache();
  const { main } = require('../dist/cjs/cli/main.cjs');
  await main(argv, ROOT);
}

// Every command exits by itself. One that stalls must not report success, so it gets the status
// that Node gives to an unsettled top-level await.
process.on('beforeExit', () => {
  if (!process.exitCode) process.exitCode = 13;
});
void run(process.argv.slice(2));
