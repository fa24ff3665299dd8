import assert from 'node:assert/strict';
import { defineCommandMachine, defineMachine, replicate } from 'omnikv';

const shop = defineMachine({
  name: 'shop/1',
  initial: () => ({ stock: new Map([['lamp', 5n]]), orders: [], buyers: new Set() }),
  apply(state, { buyer, count, note }, { index }) {
    state.buyers.add(buyer);
    if (state.stock.get('lamp') < count) throw new Error('sold out');
    state.stock.set('lamp', state.stock.get('lamp') - count);
    state.orders.push({ buyer, note });
    return index;
  },
});

export function startShop(folder) {
  const peers = Object.fromEntries([1, 2, 3].map((id) => [id, `${folder}/${id}.sock`]));
  return Promise.all([1, 2, 3].map((node) => replicate(shop, { dir: `${folder}/${node}`, node, peers, deadlineMs: 60_000 })));
}

const jobs = defineCommandMachine({
  name: 'jobs/1',
  revision: 1,
  initial: () => ({ open: [] }),
  commands: {
    add: ({ open }, { job }) => open.push(job),
  },
});

function startJobs(folder, ids, restoreFrom) {
  const peers = Object.fromEntries(ids.map((id) => [id, `${folder}/${id}.sock`]));
  return Promise.all(ids.map((node) => replicate(jobs, { dir: `${folder}/${node}`, node, peers, restoreFrom, deadlineMs: 60_000 })));
}

/** Waits for a job, moves the leader, and recovers from a backup and from a survivor's directory. */
export async function operateJobs() {
  const nodes = await startJobs('jobs', [1, 2, 3]);
  const waiting = nodes[1].waitFor(({ open }) => open[0]);
  assert.equal(await nodes[0].submit({ type: 'add', job: 'mail' }), 1);
  assert.equal(await waiting, 'mail');
  await assert.rejects(nodes[0].submit({ type: 'unknown' }), { code: 'OMNIKV_COMMAND_FAILED' });
  await nodes[0].handOver(2);
  const { id, appliedIdx, members } = await nodes[0].status();
  assert.deepEqual([id, appliedIdx > 0, members.map((member) => member.id)], [1, true, [1, 2, 3]]);
  assert.ok((await nodes[2].backup('jobs.backup')).sizeBytes > 0);
  await Promise.all(nodes.map((node) => node.close()));
  for (const [folder, source] of [['from-backup', 'jobs.backup'], ['from-survivor', 'jobs/3']]) {
    const [node] = await startJobs(folder, [1], source);
    assert.deepEqual(await node.read(({ open }) => open), ['mail']);
    await node.close();
  }
}
