/**
 * A preload for the nodes of end-to-end tests, which makes V8 optimise only very hot code.
 *
 * On Node 20, spawn-node.ts makes a node optimise early. That pays off in a long life, but it takes
 * about a quarter of the CPU time of a node that lives for a few seconds. Later versions of V8 do
 * not have this flag.
 */

if (process.versions.node.startsWith('20.')) {
  require('node:v8').setFlagsFromString('--interrupt-budget=1000000');
}
