/** Measures what each process keeps for each step of a load, after forced collections. */

import { readdirSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { Clients, LOADS } from './loads.js';
import probe from './probe.cjs';

const LANE_COUNT = 40;
/** A leak grows in every round, whereas compiled code and a table that doubles grow in some. */
const MAX_ROUND_COUNT = 8;
/** A leaked name with its entry in a map takes about this much. */
const MAX_BYTES_PER_STEP = 100;
/** Keys expire, and the archiver stores them, within this time. */
const SETTLE_MS = 1_500;
/** These steps fill the log's tail, the histories and the cache of scripts, which would look like leaks. */
const FILLING = { count: 80_000, valueBytes: 600, scriptCount: 12_000 };

async function repeat(count, step) {
  let next = 0;
  const runLane = async (lane) => {
    while (next < count) await step(next++, lane);
  };
  await Promise.all(Array.from({ length: LANE_COUNT }, (_, lane) => runLane(lane)));
}

/** Returns a map from the name of each process to its measurement. */
async function measureAll(probes) {
  await sleep(SETTLE_MS);
  const all = new Map([['client', await probe.measure()]]);
  for (const name of readdirSync(probes)) {
    const chunks = await connect(join(probes, name)).toArray();
    all.set(name.replace('.sock', ''), JSON.parse(chunks.join('')));
  }
  return all;
}

async function fillCaches(clients) {
  const { redis, kv } = clients;
  const value = 'x'.repeat(FILLING.valueBytes);
  await repeat(FILLING.count / 100, () => {
    const puts = Array.from({ length: 50 }, (_, at) => [
      kv.put(`filler${at}`, value),
      redis.hset('filler', at, value),
    ]);
    return Promise.all(puts.flat());
  });
  await repeat(FILLING.scriptCount, () => LOADS.scripts(clients));
}

/** Returns the least that each process has gained in one of the rounds so far. */
function leastGains(rounds, stepCount) {
  return [...rounds[0].keys()].map((name) => {
    const least = (field) =>
      Math.min(
        ...rounds.slice(1).map((all, at) => all.get(name)[field] - rounds[at].get(name)[field]),
      );
    return {
      name,
      bytes: Math.round(least('heldBytes') / stepCount),
      fileCount: least('fileCount'),
    };
  });
}

const isSteady = ({ bytes, fileCount }) => bytes <= MAX_BYTES_PER_STEP && fileCount <= 0;

/** Calls `check(holds, finding)` once for each load. */
export async function checkGrowth({ directory, probes, names, stepCount }, check) {
  const clients = await Clients.open(directory);
  try {
    await fillCaches(clients);
    for (const load of names) {
      const rounds = [];
      let gains;
      // The first round only warms up.
      while (rounds.length <= MAX_ROUND_COUNT && gains?.every(isSteady) !== true) {
        await repeat(stepCount, (step, lane) => LOADS[load](clients, step, lane));
        rounds.push(await measureAll(probes));
        if (rounds.length > 1) gains = leastGains(rounds, stepCount);
      }
      const each = gains.map(({ name, bytes, fileCount }) => {
        return `${name} ${bytes}${fileCount > 0 ? ` and ${fileCount} files a round` : ''}`;
      });
      check(gains.every(isSteady), `${load}, bytes kept for each step: ${each.join(', ')}`);
    }
  } finally {
    await clients.close();
  }
}
