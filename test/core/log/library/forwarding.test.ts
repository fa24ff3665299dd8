import { expect, it } from 'vitest';

import { encodeMessage, jsonCodec, MemoryStorage, MessageReader } from '../../../../src/index.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { asJson, Network, THREE, withHeader } from './network.ts';
import { TIMEOUT, type Sent } from './programs.ts';

const codec = jsonCodec();
const asBytes = (message: Sent) => new MessageReader(codec).push(encodeMessage(message, codec));
const isForward = ({ body }: Sent) => body.kind === 'proposalForward';
const numbers = (length: number) => Array.from({ length }, (_, at) => at);

/** Each entry counts as 100 KB. */
function withLargeEntries() {
  const network = new Network();
  for (const pid of THREE)
    network.start(pid, { storage: new MemoryStorage({ sizeOf: () => 100_000 }) });
  return network.run();
}

function appendUntilFull(network: Network, pid: number, entries: number[]) {
  const append = () => {
    while (entries.length < 1_000) {
      network.at(pid).append(entries.length);
      entries.push(entries.length);
    }
  };
  expect(append).toThrow(expect.objectContaining({ code: 'OMNIKV_OVERLOADED' }));
}

it('bursts at all servers are refused at the limit, and every entry that was accepted is decided (Z21)', () => {
  const network = withLargeEntries();
  const entries: number[] = [];
  for (const pid of THREE) appendUntilFull(network, pid, entries);
  expect(network.run().logOf(1).toSorted()).toEqual(entries.toSorted());
  network.write(network.follower, -1);
  expect(network.logOf(1).at(-1)).toBe(-1);
});

/** Loses, repeats and reorders the forwarded entries and their receipts. */
function logAfterFaults(seed: number, serialise: Network['carry']) {
  const prng = new Prng(seed);
  const network = Network.of(THREE);
  const late: Sent[] = [];
  network.carry = (message) => {
    if (!isForward(message)) return serialise(message);
    if (prng.chance(0.3)) late.push(message);
    const at = late.findIndex(({ to }) => to === message.to);
    const earlier = at >= 0 && prng.chance(0.3) ? late.splice(at, 1) : [];
    return [...(prng.chance(0.3) ? [] : [message]), ...earlier].flatMap(serialise);
  };
  const { follower } = network;
  for (const entry of numbers(60)) {
    network.at(follower).append(entry);
    network.run(prng.int(0, 2));
  }
  return network.run(60 * TIMEOUT).logOf(follower);
}

it.each([
  ['JSON', asJson],
  ['bytes', asBytes],
])(
  "a follower's entries are decided once and in order, whatever a network of %s does",
  (_, serialise) => {
    for (let seed = 1; seed <= 3; seed++)
      expect(logAfterFaults(seed, serialise)).toEqual(numbers(60));
  },
);

it('a repeated message decides an entry twice if it names another run, which is the control', () => {
  const network = new Network();
  network.carry = (message) =>
    isForward(message) ? [message, withHeader(message, { runId: 1 })] : [message];
  for (const pid of THREE) network.start(pid);
  expect(network.run().write(network.follower, 'pay').logOf(1)).toEqual(['pay', 'pay']);
});

it('a change of members that keeps the leader loses no entry of any server', () => {
  const network = Network.of(THREE).write(1, 0);
  const { leader, follower } = network;
  network.at(leader).reconfigure({ members: [leader, follower] });
  for (let entry = 1; entry < 20; entry += 2) {
    network.at(leader).append(entry);
    network.at(follower).append(entry + 1);
    network.run(1);
  }
  expect(network.run().logOf(leader).toSorted()).toEqual(numbers(21).toSorted());
});

it('an entry waits while its leader has no quorum, and is then decided', () => {
  const network = Network.of([1, 2, 3, 4, 5]);
  const { leader, follower } = network;
  // No follower gets a reply to its heartbeats, so none of them can take over.
  let answered = 0;
  network.carry = (message) =>
    message.body.kind === 'heartbeatReply' && message.to !== answered ? [] : [message];
  expect(() => network.run().at(leader).append('x')).toThrow('no accept quorum');
  expect(network.write(follower, 'a').logOf(follower)).toEqual([]);
  answered = leader;
  expect(network.run().logOf(follower)).toEqual(['a']);
});

it('an entry whose receipt was lost is not repeated to a leader that has restarted', () => {
  const network = Network.of(THREE);
  const { leader, follower } = network;
  network.carry = (message) => (isForward(message) && message.to === follower ? [] : [message]);
  network.write(follower, 'a').start(leader).tryBecomeLeader();
  network.carry = (message) => [message];
  expect(network.run().write(follower, 'b').logOf(follower)).toEqual(['a', 'b']);
});

it('a link that delays the entries carries them only once', () => {
  const network = Network.of(THREE);
  const held: Sent[] = [];
  network.carry = (message) => (isForward(message) ? (held.push(message), []) : [message]);
  network.write(network.follower, 'a');
  expect(held.flatMap(({ body }) => ('entries' in body ? body.entries : []))).toEqual(['a']);
});

it('a read at a candidate that is cut off gets an outcome (Z24)', () => {
  const network = Network.of(THREE).write(1, 'a');
  const candidate = network.at(network.follower);
  network.cut(network.follower);
  candidate.tryBecomeLeader();
  for (const id of [1, 2]) {
    candidate.requestRead(id);
    network.run(4 * TIMEOUT);
    expect(candidate.takeReadyReads()).toEqual([{ kind: 'failed', id, code: 'OMNIKV_NO_QUORUM' }]);
  }
});

it('a restarted follower numbers an entry that it takes before it has seen its leader again (Z21)', () => {
  const network = Network.of(THREE);
  const { leader, follower } = network;
  const showsBallot = ({ body }: Sent) =>
    ['prepare', 'acceptSync', 'heartbeatRequest'].includes(body.kind);
  network.carry = (message) => (message.to === follower && showsBallot(message) ? [] : [message]);
  network.start(follower);
  network.run(TIMEOUT).at(leader).append('a');
  expect(network.run(2).at(follower).getCurrentLeader()?.pid).toBe(leader);
  network.at(follower).append('pay');
  network.carry = (message) => [message, message];
  expect(network.run().logOf(1)).toEqual(['a', 'pay']);
});
