/**
 * Runs flows. A flow's `open` starts its clients, and returns a function that runs one round on keys
 * of its own. Its `lacks` names a program that it needs and that is missing.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';

import { runCli } from '../support/cli.ts';
import { until } from '../support/until.ts';
import { Clients } from './clients.js';

/** The kills follow the start of a round by these times in turn, so they hit different steps. */
const KILL_DELAYS_MS = [40, 0, 170, 10, 90];

let keyCount = 0;
const newKey = () => `key${++keyCount}`;

export async function runOnce({ open, lacks }, clients, skip) {
  if (lacks) skip(`${lacks} is not installed`);
  try {
    const round = await open(clients);
    await round(newKey());
  } finally {
    await clients.close();
  }
  expect(clients.errors).toEqual([]);
}

/** A busy machine may hold an election at any time, so this polls until a node leads. */
const findLeader = ({ dir }) =>
  until(async () => {
    const { status, stdout } = await runCli(['leader', '--json', '--dir', dir], {
      process: 'shared',
    });
    return status === 0 && JSON.parse(stdout).leader;
  }, 'a leader');

/** Opens a flow whose errors begin with its name, because it runs among others. */
async function openNamed({ name, open }, clients) {
  const round = await open(clients);
  return (key) =>
    round(key).catch((cause) => {
      throw name === undefined ? cause : new Error(`${name} failed in round ${key}`, { cause });
    });
}

/** Runs one round of each flow with a steady leader, and then all flows at once through the kills. */
export async function runThroughKills(flows, cluster, killCount) {
  const clients = new Clients(cluster.redisUrl, cluster.dir);
  try {
    const rounds = await Promise.all(flows.map((flow) => openNamed(flow, clients)));
    await Promise.all(rounds.map((round) => round(newKey())));
    for (let kills = 0; kills < killCount; kills++) {
      // The flows keep this process busy, so the leader is found before they start.
      const leader = await findLeader(cluster);
      // Every flow is in the middle of a round when the leader dies, and runs one more afterwards.
      let isKilled = false;
      const loops = rounds.map(async (round) => {
        while (!isKilled) await round(newKey());
        await round(newKey());
      });
      const killed = sleep(KILL_DELAYS_MS[kills % KILL_DELAYS_MS.length])
        .then(() => cluster.crash(String(leader)))
        .finally(() => (isKilled = true));
      await Promise.all([...loops, killed]);
      await cluster.recover();
    }
  } finally {
    await clients.close();
  }
  expect(clients.errors).toEqual([]);
  await cluster.waitFor('synced');
  await cluster.verify();
}

/** Like `runThroughKills`. If a flow lacks its program, the others run, and the test is skipped. */
export async function runInstalled(flows, cluster, killCount, skip) {
  const installed = flows.filter(({ lacks }) => !lacks);
  if (installed.length > 0) await runThroughKills(installed, cluster, killCount);
  for (const { lacks } of flows) if (lacks) skip(`${lacks} is not installed`);
}
