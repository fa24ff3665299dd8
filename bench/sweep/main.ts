/**
 * The CPU time of every kind of command, through each interface, beside Redis or other commits.
 *
 * npm run bench -- sweep [--vs redis] [--only REGEX] [--nodes 1] [--size 10000] [--seed 1] [--rounds 3] [--slice 100]
 */

import { join } from 'node:path';

import { builtCommit, commitOf } from '../../scripts/support/built-commit.ts';
import { readArguments } from '../harness/arguments.ts';
import { median, renderTable } from '../harness/figures.ts';
import { runScript, withStarted } from '../harness/script.ts';
import { say } from '../harness/targets.ts';
import { commandOf, ROOT } from '../omnikv/omnikv-system.ts';
import { peerNamed, startOmnikv } from '../redis/servers.ts';
import { COMMAND_ROWS } from './command-rows.ts';
import type { Side } from './job.ts';
import { LIBRARY_ROWS } from './library-rows.ts';
import { measureRow, type Cost } from './measure.ts';
import { REDIS_ROWS } from './redis-rows.ts';

const OWN = 'this checkout';
/** Without these, the first rows would pay for compiling the code that all commands share. */
const WARM_UP_ROWS = REDIS_ROWS.filter(({ name }) => /^strings: .*(?:GET|SET|EXPIRE)$/.test(name));
const WARM_UP = { roundCount: 1, sliceMs: 250 };

interface Figures {
  readonly name: string;
  readonly costs: Readonly<Partial<Record<string, Cost>>>;
}

async function startSide(name: string, home: string, nodeCount: number): Promise<Side> {
  const directory = join(home, 'cluster');
  if (name === 'redis')
    return { ...(await peerNamed(name).start(home)), name, directory, rootPath: undefined };
  const rootPath = name === OWN ? ROOT : builtCommit(commitOf(name));
  return {
    ...(await startOmnikv(directory, commandOf(rootPath), nodeCount)),
    name,
    directory,
    rootPath,
  };
}

function withSides<R>(
  [name, ...others]: readonly string[],
  nodeCount: number,
  use: (sides: readonly Side[]) => Promise<R>,
): Promise<R> {
  if (name === undefined) return use([]);
  return withStarted(
    (home) => startSide(name, home, nodeCount),
    (side) => withSides(others, nodeCount, (sides) => use([side, ...sides])),
  );
}

/** Lists the rows with the worst ratio to the first peer first. */
function render(rows: readonly Figures[], peers: readonly string[]): string {
  const ratioOf = ({ costs }: Figures, peer = ''): number =>
    (costs[OWN]?.cpuMs ?? NaN) / (costs[peer]?.cpuMs ?? NaN);
  const shown = (value = NaN): string =>
    Number.isNaN(value) ? '' : `${Number(value.toPrecision(3))}`;
  const lines = rows
    .toSorted((a, b) => (ratioOf(b, peers[0]) || 0) - (ratioOf(a, peers[0]) || 0))
    .map((row) => [
      row.name,
      shown(1_000 * row.costs[OWN]!.cpuMs),
      ...peers.map((peer) => shown(ratioOf(row, peer))),
      [OWN, ...peers].flatMap((name) => shown(row.costs[name]?.stallMs) || []).join(' / '),
    ]);
  const medians = peers.map((peer) =>
    median(rows.map((row) => ratioOf(row, peer)).filter(Boolean)),
  );
  return renderTable([
    ['', 'CPU µs', ...peers.map((peer) => `× ${peer}`), 'stall ms'],
    ...lines,
    ['median', '', ...medians.map((ratio) => shown(ratio)), ''],
  ]);
}

await runScript('sweep', async () => {
  const sizes = { nodes: '1', size: '10000', seed: '1', rounds: '3', slice: '100' };
  const given = readArguments({ vs: 'redis', only: '', ...sizes });
  const options = {
    size: given.count('size'),
    seed: given.count('seed'),
    roundCount: given.count('rounds'),
    sliceMs: given.count('slice'),
  };
  const pattern = new RegExp(given.list('only').join('|'), 'i');
  const rows = [...REDIS_ROWS, ...COMMAND_ROWS, ...LIBRARY_ROWS].filter(({ name }) =>
    pattern.test(name),
  );
  if (rows.length === 0) throw new Error('--only matches no row');
  const peers = given.list('vs');
  const figures: Figures[] = [];
  await withSides([OWN, ...peers], given.count('nodes'), async (sides) => {
    say('warming up');
    for (const row of WARM_UP_ROWS) await measureRow(row, sides, { ...options, ...WARM_UP });
    for (const row of rows) {
      say(row.name);
      figures.push({ name: row.name, costs: await measureRow(row, sides, options) });
    }
  });
  process.stdout.write(`${given.isJson ? JSON.stringify({ figures }) : render(figures, peers)}\n`);
});
