/**
 * Runs flows. A flow's `open` starts its clients, and returns a function that runs one round on keys
 * of its own. Its `lacks` names a program that it needs and that is missing.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import { expect } from 'vitest';

import { until } from '../support/until.ts';
import { Clients } from './clients.js';
import { OMNIKV } from './programs.js';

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
    const { failed, stdout } = await execa({ reject: false })`${OMNIKV} leader --json --dir ${dir}`;
    return !failed && JSON.parse(stdout).leader;
  }, 'a leader');

export async function runThroughKills(flows, cluster, killCount) {
  const clients = new Clients(cluster.redisUrl, cluster.dir);
  try {
    const rounds = await Promise.all(flows.map(({ open }) => open(clients)));
    // After one round, the programs of all flows have started.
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
