/**
 * What plain values cost: puts and gets of `omnikv/client` beside the client inside it, which the load
 * generator uses, in one process against one cluster.
 *
 * npm run bench:handle -- --calls 10000 --concurrency 256 --repetitions 11
 */

import { connect } from 'omnikv/client';
import { openHandle } from '../src/core/client/index.js';
import { LegacyHandle } from '../src/core/compat/client-handle.js';
import { readArguments } from './bench-options.js';
import { runScript, withSystem } from './bench-run.js';
import { nodesOf } from './omnikv/omnikv-system.js';
import { median } from './report.js';
import { omnikvAlone } from './systems.js';
import { reportTargets, say, type Target } from './targets.js';

const MIN_PUT_RATIO = 0.9;
const KEYS = 1_000;
const WARM_UP_ROUNDS = 5;

type Call = (key: string, value: bigint) => Promise<unknown>;

interface Load {
  readonly calls: number;
  readonly concurrency: number;
}

/** Calls a second. */
async function rateOf(call: Call, { calls, concurrency }: Load): Promise<number> {
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < calls) {
      const sequence = next++;
      await call(`key${sequence % KEYS}`, BigInt(sequence));
    }
  };
  const startedMs = performance.now();
  await Promise.all(Array.from({ length: concurrency }, caller));
  return (calls * 1_000) / (performance.now() - startedMs);
}

/** Pairs in turns A B, B A: whoever comes second would otherwise have the warmer machine. */
async function compare(inner: Call, outer: Call, load: Load, rounds: number): Promise<number[]> {
  const ratios: number[] = [];
  for (let round = -WARM_UP_ROUNDS; round < rounds; round++) {
    const isInnerFirst = round % 2 === 0;
    const first = await rateOf(isInnerFirst ? inner : outer, load);
    const second = await rateOf(isInnerFirst ? outer : inner, load);
    if (round >= 0) ratios.push(isInnerFirst ? second / first : first / second);
  }
  return ratios;
}

function targetOf(what: string, ratios: readonly number[], minRatio?: number): Target {
  const ratio = median(ratios);
  return {
    what,
    measured: `${ratio.toFixed(2)} ×`,
    target: minRatio === undefined ? '' : `≥ ${minRatio} ×`,
    holds: minRatio === undefined ? undefined : ratio >= minRatio,
  };
}

await runScript('bench:handle', async () => {
  const given = readArguments({ calls: '10000', concurrency: '256', repetitions: '11' });
  const load = { calls: given.count('calls'), concurrency: given.count('concurrency') };
  const rounds = given.count('repetitions');
  await withSystem(omnikvAlone, 3, async (_, directory) => {
    const client = new LegacyHandle(openHandle(await nodesOf(directory, 3)).sender);
    const kv = await connect({ dir: directory });
    try {
      const puts = await compare(
        (key, value) => client.put(key, { kind: 'u64', value }),
        (key, value) => kv.put(key, value),
        load,
        rounds,
      );
      say(`puts: ${puts.map((ratio) => ratio.toFixed(2)).join(' ')}`);
      const gets = await compare(
        (key) => client.get(key),
        (key) => kv.get(key),
        load,
        rounds,
      );
      say(`gets: ${gets.map((ratio) => ratio.toFixed(2)).join(' ')}`);
      const targets = [
        targetOf('kv.put beside the client inside', puts, MIN_PUT_RATIO),
        targetOf('kv.get beside the client inside', gets),
      ];
      reportTargets({ targets, figures: { puts, gets } }, given.isJson);
    } finally {
      client.close();
      await kv.close();
    }
  });
});
