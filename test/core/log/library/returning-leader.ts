/** Calls of `appendNotify` whose leader is replaced and then elected again. The bug bank runs them too. */

import assert from 'node:assert/strict';

import type { Library } from './fault-run.ts';
import { Network, THREE } from './network.ts';
import type { Sent } from './programs.ts';

function start(library: Library) {
  const network = Network.of(THREE, { library }).write(1, 'first');
  const { leader, follower } = network;
  const third = THREE.find((pid) => pid !== leader && pid !== follower)!;
  const elect = (pid: number) => {
    network.at(pid).tryBecomeLeader();
    network.run(10);
  };
  return { network, leader, follower, third, elect };
}

export async function ignoresALateEntry(library: Library) {
  const { network, leader, follower, third, elect } = start(library);
  const late: Sent[] = [];
  network.carry = (message) =>
    message.body.kind === 'proposalForward' ? (late.push(message), []) : [message];
  const call = network.at(follower).appendNotify('a');
  network.run(2).carry = (message) => [message];
  elect(third);
  elect(leader);
  for (const message of late) network.at(message.to).handleIncoming(message);
  assert.deepEqual(network.run().logOf(1), ['first', 'a']);
  assert.equal(await call, 1);
}

export async function forgetsAReplacedEntry(library: Library) {
  const { network, leader, follower, third, elect } = start(library);
  // Only the leader gets the entry, and the follower knows its index.
  network.carry = (message) => (message.body.kind === 'acceptDecide' ? [] : [message]);
  const call = network.at(follower).appendNotify('a');
  network.run(3);
  // The follower promises to the next leader, but is never synchronised with it.
  network.carry = (message) =>
    message.to !== follower || message.body.kind === 'prepare' ? [message] : [];
  network.cut(leader).at(third).tryBecomeLeader();
  network.run(3).cut().at(third).append('other');
  network.run(40);
  elect(leader);
  network.carry = (message) => [message];
  assert.deepEqual(network.run().logOf(follower), ['first', 'other']);
  await assert.rejects(call, { code: 'OMNIKV_UNKNOWN_OUTCOME' });
}
