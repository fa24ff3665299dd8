// A job scheduler whose workers are its own nodes. Start it in three terminals:
//
//   node scheduler.mjs first 1      (then 2 and 3)
//
// Type `add JOB`, `jobs`, `status`, `lead ID` or `backup FILE` into any of them. If nodes 1 and 2
// are lost for good, stop node 3, and start a new cluster from its directory or from a backup:
//
//   node scheduler.mjs second 1 first/3      (then 2 and 3)
//   node scheduler.mjs third 1 FILE

import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineCommandMachine, OmnikvError, replicate } from 'omnikv';

/** Another worker gets a job that is not finished within this time. */
const LEASE_MS = 5_000;

const scheduler = defineCommandMachine({
  name: 'scheduler/1',
  // `open` maps each unfinished job to the end of its lease, or to 0 until a worker takes it.
  initial: () => ({ open: new Map(), done: new Set() }),
  commands: {
    // A job is identified by its name, so a caller can repeat `add` after an unknown outcome.
    add({ open, done }, { job }) {
      if (!open.has(job) && !done.has(job)) open.set(job, 0);
    },
    take({ open }, _, { nowMs }) {
      const [job] = [...open].find(([, leaseEndMs]) => leaseEndMs <= nowMs) ?? [];
      if (job !== undefined) open.set(job, nowMs + LEASE_MS);
      return job;
    },
    finish({ open, done }, { job }) {
      if (open.delete(job)) done.add(job);
    },
  },
});

const [cluster, id, restoreFrom] = process.argv.slice(2);
const peers = { 1: 'run/1.sock', 2: 'run/2.sock', 3: 'run/3.sock' };
const dir = `${cluster}/${id}`;
const node = await replicate(scheduler, { dir, node: Number(id), peers, restoreFrom });
console.log('ready');

async function doNextJob() {
  // An idle worker waits here, and adds nothing to the log.
  await node.waitFor(({ open }) => open.size > 0);
  const job = await node.submit({ type: 'take' });
  if (job === undefined) {
    // Other workers hold all jobs. The deadline ends the wait if one of those workers has died.
    await node.waitFor(({ open }) => [...open.values()].includes(0), { deadlineMs: LEASE_MS });
    return;
  }
  // A job runs again if its worker dies before `finish`, so real work must be safe to repeat.
  console.error(`working on ${job}`);
  await sleep(100);
  await node.submit({ type: 'finish', job });
}

async function work() {
  const ending = new AbortController();
  void node.stopped.then(() => ending.abort());
  while (!ending.signal.aborted) {
    await doNextJob().catch(async (error) => {
      if (!(error instanceof OmnikvError)) throw error;
      await sleep(100);
    });
  }
}

const actions = {
  add: (job) => node.submit({ type: 'add', job }),
  jobs: () => node.read(({ open, done }) => ({ open: [...open.keys()], done: [...done] })),
  status: () => node.status(),
  lead: (to) => node.handOver(Number(to)),
  backup: (file) => node.backup(file),
};
const working = work();
for await (const line of createInterface(process.stdin)) {
  const [name, word] = line.trim().split(/\s+/);
  try {
    const result = Object.hasOwn(actions, name) ? await actions[name](word) : 'unknown command';
    console.log(JSON.stringify(result) ?? 'ok');
  } catch (error) {
    console.log(`${error.code ?? error.name}: ${error.message}`);
  }
}
await node.close();
await working;
