#!/usr/bin/env node
// The CLI launcher. The plain forms of some verbs skip oclif; src/cli/main.ts handles the rest.
const SHORT_VERBS = ['get', 'put', 'del', 'incr', 'decr', 'cas'];

let argv = process.argv.slice(2);
if (SHORT_VERBS.includes(argv[0])) {
  const { runShortPath } = await import('../dist/short-path.js');
  argv = await runShortPath(argv);
}
const { main } = await import('../dist/esm/cli/main.js');
await main(argv, import.meta.url);
