#!/usr/bin/env node
// The CLI launcher. The plain forms of some verbs skip oclif; src/cli/main.ts handles the rest.
// This file is CommonJS (see ./package.json), because Node's ES module loader is slow to start.
const SHORT_VERBS = ['get', 'put', 'del', 'incr', 'decr', 'cas'];

async function run(given) {
  const isShort = SHORT_VERBS.includes(given[0]);
  const argv = isShort ? await require('../dist/short-path.cjs').runShortPath(given) : given;
  const { main } = await import('../dist/esm/cli/main.js');
  await main(argv, require('node:path').dirname(__dirname));
}

// Every command exits by itself. One that stalls must not report success, so it gets the status
// that Node gives to an unsettled top-level await.
process.on('beforeExit', () => {
  process.exitCode ||= 13;
});
void run(process.argv.slice(2));
