/**
 * How fast the library's core is without disks and sockets: entries proposed one at a time, and 256 at a time.
 *
 * npm run bench:core -- --against 220eb36 --pairs 9
 *
 * `--against` names a commit that is built beside this checkout and measured in turns with it.
 */

import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { readArguments } from './bench-options.js';
import { runScript } from './bench-run.js';
import { checkOut, commitOf, removeCheckout } from './gate/checkout.js';
import { intervalOf } from './gate/verdict.js';
import { median } from './report.js';
import { figure, reportTargets, say, type Target } from './targets.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const RATE = fileURLToPath(new URL('core-rate.js', import.meta.url));
/** Entries at a time, and how many in all: a few seconds of each. */
const LOADS = [
  { what: 'one at a time', atATime: 1, entryCount: 200_000 },
  { what: '256 at a time', atATime: 256, entryCount: 2_000_000 },
];

type Load = (typeof LOADS)[number];

/** Entries a second, in a process of its own. */
async function rateOf(checkoutPath: string, { atATime, entryCount }: Load): Promise<number> {
  const words = [RATE, checkoutPath, String(atATime), String(entryCount)];
  return Number((await promisify(execFile)(process.execPath, words)).stdout);
}

interface Rates {
  readonly ours: readonly number[];
  readonly theirs: readonly number[];
}

async function measure(load: Load, pairs: number, otherPath: string | undefined): Promise<Rates> {
  const [ours, theirs]: [number[], number[]] = [[], []];
  for (let pair = 0; pair < pairs; pair++) {
    if (otherPath !== undefined) theirs.push(await rateOf(otherPath, load));
    ours.push(await rateOf(ROOT, load));
  }
  return { ours, theirs };
}

function targetOf({ what }: Load, { ours, theirs }: Rates, against: string): Target {
  const rate = `${Math.round(median(ours)).toLocaleString('en')} a second`;
  if (theirs.length === 0) return figure(what, rate);
  const { ratio, low, high } = intervalOf(ours.map((own, at) => own / (theirs[at] ?? NaN)));
  const measured = `${rate}, ${ratio.toFixed(2)} × ${against} (${low.toFixed(2)} to ${high.toFixed(2)})`;
  return figure(what, measured);
}

async function report(otherPath: string | undefined): Promise<void> {
  const figures: Record<string, Rates> = {};
  const targets: Target[] = [];
  for (const load of LOADS) {
    const rates = await measure(load, given.count('pairs'), otherPath);
    figures[load.what] = rates;
    targets.push(targetOf(load, rates, against));
  }
  reportTargets({ targets, figures }, given.isJson);
}

const given = readArguments({ against: '', pairs: '5' });
const [against = ''] = given.list('against');

await runScript('bench:core', async () => {
  if (against === '') {
    await report(undefined);
    return;
  }
  const commit = await commitOf(against);
  const directory = await mkdtemp(join(tmpdir(), 'omnikv-core-'));
  const otherPath = join(directory, 'against');
  try {
    say(`${against}: installing and building`);
    await checkOut(commit, otherPath);
    await report(otherPath);
  } finally {
    await removeCheckout(otherPath);
    await rm(directory, { recursive: true, force: true });
  }
});
