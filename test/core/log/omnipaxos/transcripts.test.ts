/**
 * Writes readable transcripts of the protocol, message by message:
 * test/core/log/omnipaxos/transcripts/*.txt.
 *
 * `npx vitest run --project pure test/core/log/omnipaxos/transcripts.test.ts -u` rewrites them. Review the
 * diff, and check that the explanations between the lines are still true.
 */

import { expect, it } from 'vitest';
import { Cluster, ELECTION_TIMEOUT_MS } from '../../../support/cluster.ts';
import { cutAllButHub } from '../../../support/scenarios.ts';
import { Transcript } from '../../../support/transcript.ts';

it('an election: the first node that hears a majority leads', async () => {
  const cluster = steadyCluster('election', 3);
  const transcript = new Transcript(cluster, 'Three new nodes elect a leader.');
  transcript.hasHeartbeats = true;
  transcript.say(
    'In rounds of 300 ms each node asks the others whom they follow. n1 starts first, and hears',
    'nobody in its first round. n2 hears two nodes that follow nobody, so when its round ends it',
    'takes over. A node that heard of a living leader would not.',
  );
  cluster.runUntil('a takeover', () => cluster.leaderChanges.length > 0);
  transcript.hasHeartbeats = false;
  transcript.say(
    'Ballot 1 of n2 is on its disk, so it may ask. The others promise to take part in no lower',
    'ballot, and show their logs. n2 adopts the best log that it sees; here all of them are empty.',
    'AcceptSync brings each follower in step with it.',
  );
  cluster.runUntil('a leader serves', () => cluster.leader()?.pid === 2);
  cluster.runFor(5);
  transcript.say(
    'An entry is proposed. Accepted means that it is on the disk of the sender. With two of three',
    'disks it is decided: no crash and no later leader can take it back.',
  );
  cluster.append(2, 'a');
  cluster.runFor(5);
  expect(cluster.decided).toEqual(['a']);
  await keep('election', transcript);
});

it('a lost AcceptDecide: the next one shows the gap, and the leader fills it', async () => {
  const cluster = ledByNode1('lost AcceptDecide', 3);
  const transcript = new Transcript(cluster, 'An AcceptDecide is lost, and the gap is repaired.');
  transcript.say(
    'n1 leads, and sends entry 0 to both followers. One message is lost. Two of three disks are',
    'enough, so the entry is decided. n2 hears that, but has nothing to decide.',
  );
  cluster.network.drops = ({ to, body }) => to === 2 && body.kind === 'acceptDecide';
  cluster.append(1, 'a');
  cluster.runFor(5);
  cluster.network.drops = undefined;
  transcript.say(
    'Entry 1 follows. Its index tells n2 that something is missing: it promises the same ballot',
    'once more, which says how long its log is, and the leader goes on from there. Without a next',
    "entry the leader's heartbeats would have shown the gap.",
  );
  cluster.append(1, 'b');
  cluster.runFor(10);
  expect(cluster.node(2).decided).toEqual(['a', 'b']);
  await keep('lost-accept-decide', transcript);
});

it('a chained cut: the leader stays, and the middle node passes on what is decided', async () => {
  const cluster = ledByNode1('chained cut', 3);
  const transcript = new Transcript(cluster, 'Three nodes become a chain: n1 - n2 - n3.');
  transcript.say(
    'The link between n1, which leads, and n3 is cut. n1 still has a quorum, itself and n2. n3',
    'hears no leader any more, but n2 tells it in its heartbeats that it is happy with one. So n3',
    'does not take over: it could only disturb a leader that works.',
  );
  cluster.cut(1, 3);
  cluster.append(1, 'a');
  cluster.runFor(ELECTION_TIMEOUT_MS);
  transcript.say(
    'The same heartbeats say how much is decided. n3 has seen for an election timeout that it lacks',
    'something, and asks n2. Decided entries may come from anybody.',
  );
  cluster.runFor(3 * ELECTION_TIMEOUT_MS);
  expect(cluster.node(3).decided).toEqual(['a']);
  expect(cluster.leader()?.pid).toBe(1);
  await keep('chained-cut', transcript);
});

it('a quorum loss: the node in the middle takes over', async () => {
  const cluster = ledByNode1('quorum loss', 5);
  const transcript = new Transcript(cluster, 'Of five nodes only n3 still reaches a majority.');
  transcript.say(
    'All links are cut but those of n3. n1 leads, and reaches n3 alone: its next entry gets onto two',
    'disks of five, and is not decided. Soon n1 knows that its quorum has gone.',
  );
  cutAllButHub(cluster, 3);
  cluster.append(1, 'a');
  cluster.runUntil('a takeover', () => cluster.leaderChanges.length > 1);
  transcript.say(
    'n3 hears four nodes, and none of them is happy with a leader. It takes over. n1 has promised a',
    'higher ballot now, so it leads no more. The longest log of the last ballot is adopted: entry 0',
    'might have been decided, and must not be lost.',
  );
  cluster.waitForLeader({ except: 1 });
  cluster.runFor(5);
  expect(cluster.leader()?.pid).toBe(3);
  expect(cluster.decided).toEqual(['a']);
  await keep('quorum-loss', transcript);
});

/** Each message takes 1 ms and each flush half of one, so that the times are easy to follow. */
function steadyCluster(seed: string, nodes: number): Cluster {
  const link = { latencyUs: { min: 1_000, max: 1_000 } };
  return new Cluster({ seed, nodes, link, flushUs: { min: 500, max: 500 } });
}

/** The seeds are chosen so that node 1 is the one that leads. */
function ledByNode1(seed: string, nodes: number): Cluster {
  const cluster = steadyCluster(seed, nodes);
  expect(cluster.waitForLeader().pid).toBe(1);
  cluster.runFor(3 * ELECTION_TIMEOUT_MS);
  return cluster;
}

async function keep(name: string, transcript: Transcript): Promise<void> {
  await expect(transcript.toString()).toMatchFileSnapshot(`transcripts/${name}.txt`);
}
