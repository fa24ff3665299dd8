/**
 * How logs become equal: H2, H3, L6, L8, H10, H17, H19, H22, L5.
 *
 * The tests send hand-made messages to one instance. Each test fails if its rule is removed.
 */

import { describe, expect, test } from 'vitest';
import {
  COMPARING,
  acceptDecide,
  acceptSync,
  ballot,
  decidedEntries,
  prepare,
  promise,
  ELECTION_TICKS,
  RESEND_TICKS,
  StepNode,
} from '../../../../support/step-node.ts';

const n1 = ballot(1, 1);
const n2 = ballot(2, 3);

describe('H2: in one ballot a log only grows', () => {
  test('a delayed AcceptSync of the accepted round truncates nothing', () => {
    const node = new StepNode().follow(n1);
    node.receive(1, acceptDecide(n1, 0, ['a', 'b', 'c'], 1));
    node.receive(1, acceptSync(n1, 0, ['a']));
    expect([node.log, node.decidedIdx]).toEqual([['a', 'b', 'c'], 1]);
  });

  test('a delayed AcceptSync appends new entries, and skips those that overlap', () => {
    const node = new StepNode().follow(n1, ['a', 'b']);
    node.receive(1, acceptSync(n1, 1, ['b', 'c']));
    expect(node.log).toEqual(['a', 'b', 'c']);
    expect(node.sentOf('accepted').at(-1)).toMatchObject({ acceptedIdx: 3 });
  });

  test('a repeated AcceptDecide neither shortens the log nor duplicates entries', () => {
    const node = new StepNode().follow(n1);
    node.receive(1, acceptDecide(n1, 0, ['a']));
    node.receive(1, acceptDecide(n1, 1, ['b']));
    node.receive(1, acceptDecide(n1, 0, ['a']));
    node.receive(1, acceptDecide(n1, 0, ['a', 'b', 'c']));
    expect(node.log).toEqual(['a', 'b', 'c']);
  });

  test('a leader answers a duplicate Promise without restarting its log', () => {
    const node = new StepNode();
    const n = node.lead();
    node.append('a', 'b').receive(1, promise(n)).append('c');
    expect(node.log).toEqual(['a', 'b', 'c']);
    const slices = node.sentOf('acceptDecide', 1);
    // Each slice carries its first index, so it is valid whatever was lost.
    for (const { firstIdx, entries } of slices) {
      expect(entries).toEqual(['a', 'b', 'c'].slice(firstIdx, firstIdx + entries.length));
    }
    expect(slices.at(-1)).toMatchObject({ firstIdx: 2, entries: ['c'] });
  });
});

describe('H3: AcceptSync on an older accepted round', () => {
  function promised() {
    const node = new StepNode().follow(n1, ['a', 'b', 'x', 'y'], 2);
    node.receive(3, prepare(n2)).sent();
    return node;
  }

  test('truncates at decidedIdx if its first index is lower, and never shifts the suffix', () => {
    const node = promised();
    node.receive(3, acceptSync(n2, 0, ['a', 'b', 'C', 'D', 'E'], 2));
    expect(node.log).toEqual(['a', 'b', 'C', 'D', 'E']);
    const sync = node.storage.batches.at(-1)?.find(({ kind }) => kind === 'appendOnPrefix');
    expect(sync).toMatchObject({ fromIdx: 2, entries: ['C', 'D', 'E'] });
  });

  test('truncates at its first index if that is above decidedIdx', () => {
    const node = promised();
    node.receive(3, acceptSync(n2, 3, ['Y']));
    expect(node.log).toEqual(['a', 'b', 'x', 'Y']);
  });

  test('removes what its leader did not adopt, also with an empty suffix', () => {
    const node = promised();
    node.receive(3, acceptSync(n2, 2, []));
    expect(node.log).toEqual(['a', 'b']);
    expect(node.sentOf('accepted')).toMatchObject([{ ballot: n2, acceptedIdx: 2 }]);
  });

  test('truncates at decidedIdx if its suffix ends below that', () => {
    const node = promised();
    node.receive(3, acceptSync(n2, 0, ['a']));
    expect([node.log, node.decidedIdx]).toEqual([['a', 'b'], 2]);
  });

  test('never lowers decidedIdx', () => {
    const node = promised();
    node.receive(3, acceptSync(n2, 2, ['C'], 1));
    expect(node.decidedIdx).toBe(2);
  });

  test('a difference below decidedIdx is a fork, and nothing is accepted (P14)', () => {
    const node = new StepNode(COMPARING).follow(n1, ['a', 'b', 'x', 'y'], 2);
    node.receive(3, prepare(n2)).receive(3, acceptSync(n2, 0, ['a', 'B', 'C']));
    expect(node.omniPaxos.forkedPids).toEqual([3]);
    expect(node.storage.visible.log).toEqual(['a', 'b', 'x', 'y']);
  });

  test('with a first index beyond the log is a gap: the follower stores nothing and asks the leader', () => {
    const node = promised();
    node.receive(3, acceptSync(n2, 6, ['z']));
    expect(node.log).toEqual(['a', 'b', 'x', 'y']);
    expect(node.omniPaxos.status().acceptedRound).toEqual(n1);
    expect(node.sentOf('promise', 3).length).toBeGreaterThan(0);
  });
});

describe('the entries that are sent when a ballot begins', () => {
  const n9 = ballot(9, 3);

  test('a Promise starts at the candidate’s decidedIdx if the accepted rounds differ', () => {
    const node = new StepNode().follow(n2, ['a', 'b', 'c']);
    node.receive(3, prepare(n9, { acceptedRound: n1, decidedIdx: 1, acceptedIdx: 2 }));
    expect(node.sentOf('promise', 3)).toMatchObject([
      { acceptedRound: n2, acceptedIdx: 3, suffix: { firstIdx: 1, entries: ['b', 'c'] } },
    ]);
  });

  test('a Promise starts at the candidate’s decidedIdx even if the sender’s log is shorter', () => {
    const node = new StepNode().follow(n2, ['a', 'b']);
    node.receive(3, prepare(n9, { acceptedRound: n1, decidedIdx: 1, acceptedIdx: 5 }));
    expect(node.sentOf('promise', 3)).toMatchObject([{ suffix: { firstIdx: 1, entries: ['b'] } }]);
  });

  test('a Promise holds only what the candidate lacks if the accepted rounds are equal', () => {
    const node = new StepNode().follow(n1, ['a', 'b', 'c']);
    node.receive(3, prepare(n9, { acceptedRound: n1, acceptedIdx: 2 }));
    expect(node.sentOf('promise', 3)).toMatchObject([{ suffix: { firstIdx: 2, entries: ['c'] } }]);
    node.receive(3, prepare(ballot(10, 3), { acceptedRound: n2, acceptedIdx: 1 }));
    expect(node.sentOf('promise', 3)).toMatchObject([{ suffix: { entries: [] } }]);
  });

  test('an AcceptSync starts at the follower’s end if the rounds are equal, else at its decidedIdx', () => {
    const node = new StepNode({ peers: [1, 3, 4, 5] });
    const n = node.takeOver();
    const suffix = { firstIdx: 0, entries: ['a', 'b', 'c'] };
    node.receive(1, promise(n, { acceptedRound: n1, acceptedIdx: 3, suffix }));
    node.receive(3, promise(n, { acceptedRound: n1, acceptedIdx: 1 }));
    node.receive(4, promise(n, { acceptedRound: ballot(1, 0), acceptedIdx: 2 }));
    node.receive(5, promise(n, { acceptedRound: n1, acceptedIdx: 5 }));
    const syncs = node.sentMessages().filter(({ body }) => body.kind === 'acceptSync');
    expect(syncs).toMatchObject([
      { to: 1, body: { firstIdx: 3, entries: [] } },
      { to: 3, body: { firstIdx: 1, entries: ['b', 'c'] } },
      { to: 4, body: { firstIdx: 0, entries: ['a', 'b', 'c'] } },
      { to: 5, body: { firstIdx: 3, entries: [] } },
    ]);
  });
});

describe('a gap in AcceptDecide', () => {
  test('is not appended, and the missing entries are requested at once and again later', () => {
    const node = new StepNode().follow(n1, ['a']);
    node.tick(RESEND_TICKS).sent();
    node.receive(1, acceptDecide(n1, 3, ['d']));
    expect(node.log).toEqual(['a']);
    expect(node.sentOf('promise', 1)).toMatchObject([{ acceptedRound: n1, acceptedIdx: 1 }]);
    for (let i = 0; i < 3; i++) {
      node.tickFollowed(ELECTION_TICKS + RESEND_TICKS, n1);
      expect(node.sentOf('promise', 1).length).toBeGreaterThan(0);
    }
    node.receive(1, acceptDecide(n1, 1, ['b', 'c', 'd']));
    expect(node.log).toEqual(['a', 'b', 'c', 'd']);
  });

  test('is a new gap, and is requested at once, if the log has grown since the last request', () => {
    const node = new StepNode().follow(n1, ['a']);
    node.tick(RESEND_TICKS).sent();
    node.receive(1, acceptDecide(n1, 3, ['d'])).sent();
    node.receive(1, acceptDecide(n1, 1, ['b'])).receive(1, acceptDecide(n1, 4, ['e']));
    expect(node.sentOf('promise', 1)).toMatchObject([{ acceptedRound: n1, acceptedIdx: 2 }]);
    node.receive(1, acceptDecide(n1, 5, ['f']));
    expect(node.sentOf('promise', 1)).toEqual([]);
  });

  test('a leader answers a Promise of its own round with an AcceptDecide from the follower’s end (L4)', () => {
    const node = new StepNode();
    const n = node.leadAndBeReady();
    node.append('a', 'b', 'c').sent();
    node.receive(1, promise(n, { acceptedRound: n, acceptedIdx: 1 }));
    const bodies = node.sentOf('acceptDecide', 1);
    expect(bodies).toMatchObject([{ firstIdx: 1, entries: ['b', 'c'] }]);
  });
});

describe('L5: which ballots a follower accepts', () => {
  test('AcceptDecide and Decide of the accepted round are refused once a higher is promised', () => {
    const node = new StepNode().follow(n1, ['a']);
    node.receive(3, prepare(n2)).sent();
    node.receive(1, acceptDecide(n1, 1, ['b'], 1));
    node.receive(1, { kind: 'decide', ballot: n1, decidedIdx: 1 });
    expect([node.log, node.decidedIdx]).toEqual([['a'], 0]);
    const refused = node.sentOf('notAccepted', 1);
    expect(refused).toEqual([
      { kind: 'notAccepted', promise: n2 },
      { kind: 'notAccepted', promise: n2 },
    ]);
  });

  test('AcceptSync of a lower ballot is refused', () => {
    const node = new StepNode();
    node.receive(1, prepare(n1)).receive(3, prepare(n2)).sent();
    node.receive(1, acceptSync(n1, 0, ['a']));
    expect(node.log).toEqual([]);
    expect(node.sentOf('notAccepted', 1)).toHaveLength(1);
  });

  test('AcceptDecide and Decide of the promised ballot are not accepted before its AcceptSync', () => {
    const node = new StepNode().follow(n1, ['x']);
    node.receive(3, prepare(n2));
    node.receive(3, acceptDecide(n2, 1, ['b'], 1));
    node.receive(3, { kind: 'decide', ballot: n2, decidedIdx: 1 });
    expect([node.log, node.decidedIdx]).toEqual([['x'], 0]);
  });

  test('messages of a ballot above the promise are not accepted, and its leader is asked to prepare', () => {
    const node = new StepNode().follow(n1, ['x']);
    node.tick(RESEND_TICKS).sent();
    for (const body of [acceptSync(n2, 0, ['a']), acceptDecide(n2, 1, ['b'], 2)]) {
      node.receive(3, body);
    }
    expect([node.log, node.decidedIdx]).toEqual([['x'], 0]);
    expect(node.omniPaxos.getPromise()).toEqual(n1);
    expect(node.sentOf('prepareRequest', 3)).toHaveLength(1);
  });
});

describe('L6: a repeated Prepare of the promised ballot', () => {
  test('is answered with a Promise and changes no state', () => {
    const node = new StepNode().follow(n1, ['a'], 1);
    const before = node.storage.batches.length;
    node.receive(1, prepare(n1)).receive(1, prepare(n1));
    expect(node.sentOf('promise', 1)).toMatchObject([
      { ballot: n1, acceptedRound: n1, acceptedIdx: 1, decidedIdx: 1 },
      { ballot: n1, acceptedRound: n1, acceptedIdx: 1, decidedIdx: 1 },
    ]);
    expect(node.storage.batches).toHaveLength(before);
    node.receive(1, acceptDecide(n1, 1, ['b'], 2));
    expect([node.log, node.decidedIdx]).toEqual([['a', 'b'], 2]);
  });

  test('a duplicate PrepareRequest starves no follower, because the leader keeps sending', () => {
    const node = new StepNode();
    const n = node.leadAndBeReady();
    node
      .receive(1, { kind: 'prepareRequest', ballot: n })
      .receive(1, { kind: 'prepareRequest', ballot: n });
    expect(node.sentOf('prepare', 1)).toHaveLength(2);
    node.append('a');
    expect(node.sentOf('acceptDecide', 1)).toMatchObject([{ firstIdx: 0, entries: ['a'] }]);
  });
});

describe('L8: while a response may be in flight', () => {
  test('a follower does not promise again, until a later heartbeat is answered', () => {
    const node = new StepNode().tickFollowed(2 * ELECTION_TICKS, n1, [1]);
    node.receive(1, prepare(n1)).sent();
    expect(node.tick(10 * ELECTION_TICKS).sentOf('promise', 1)).toEqual([]);
    node.tickFollowed(ELECTION_TICKS + RESEND_TICKS, n1, [1]);
    expect(node.sentOf('promise', 1)).toHaveLength(1);
  });

  test('decided entries are not requested again until a later heartbeat is answered or the link reconnects', () => {
    const node = new StepNode().follow(n1, ['a'], 1);
    const hear = () => {
      for (let i = 0; i < 3; i++) {
        const news = { heartbeatRound: i, decidedIdx: 2, progress: undefined };
        node.tick(ELECTION_TICKS).receive(3, { kind: 'heartbeatRequest', ...news });
      }
      return node.sentOf('decidedRequest', 3).length;
    };
    expect([hear(), hear(), hear()]).toEqual([1, 0, 0]);
    node.input(() => node.omniPaxos.reconnected(3));
    expect([hear(), hear()]).toEqual([1, 0]);
    node.tickFollowed(2 * ELECTION_TICKS, n1, [3]);
    expect(hear()).toBe(1);
  });
});

describe('L6: a follower that is out of sync keeps asking', () => {
  test('between Promise and AcceptSync', () => {
    const node = new StepNode();
    node.receive(1, prepare(n1)).sent();
    for (let i = 0; i < 3; i++) {
      node.tickFollowed(ELECTION_TICKS + RESEND_TICKS, n1);
      expect(node.sentOf('promise', 1).length).toBeGreaterThan(0);
    }
  });

  test('after a restart', () => {
    const node = new StepNode().follow(n1, ['a']).restart();
    node.sent();
    for (let i = 0; i < 3; i++) {
      node.tick(RESEND_TICKS);
      const asked = node.sentMessages().filter(({ body }) => body.kind === 'prepareRequest');
      expect(asked.map(({ to }) => to)).toEqual([1, 3]);
    }
  });

  test('for decided entries, from the leader of a lower ballot that has decided more', () => {
    const node = new StepNode().follow(n1, ['a'], 1);
    node.receive(3, prepare(n2)).sent();
    node.receive(1, acceptDecide(n1, 1, ['b'], 2));
    expect(node.sentOf('decidedRequest', 1)).toMatchObject([{ fromIdx: 1 }]);
  });

  test('for decided entries, while it also keeps asking the candidate that it promised', () => {
    const node = new StepNode().follow(n1, ['a'], 1);
    node.receive(3, prepare(n2)).tick(RESEND_TICKS).sent();
    let asked = 0;
    for (let i = 0; i < 4 * ELECTION_TICKS; i++) {
      node.tickFollowed(1, n1, [1]).receive(1, acceptDecide(n1, 1 + i, ['b'], 2 + i));
      asked += node.sentOf('decidedRequest', 1).length;
    }
    expect(asked).toBeGreaterThanOrEqual(3);
    expect(asked).toBeLessThanOrEqual(5);
  });
});

describe('A4: indices are lengths of one zero-based log', () => {
  test('decidedIdx 2 means that entries 0 and 1 are decided', () => {
    const { omniPaxos } = new StepNode().follow(n1, ['a', 'b', 'c'], 2);
    const { decidedIdx, acceptedIdx, compactedIdx } = omniPaxos.status();
    expect({ decidedIdx, acceptedIdx, compactedIdx }).toEqual({
      decidedIdx: 2,
      acceptedIdx: 3,
      compactedIdx: 0,
    });
    expect(omniPaxos.read(0)).toEqual({ kind: 'decided', idx: 0, entry: 'a' });
    expect(omniPaxos.read(2)).toEqual({ kind: 'undecided', idx: 2, entry: 'c' });
    expect(omniPaxos.read(3)).toBeUndefined();
    expect(omniPaxos.readEntries(1, 4)).toBeUndefined();
    expect(omniPaxos.readEntries(3, 3)).toEqual([]);
    expect(omniPaxos.readDecidedSuffix(1)).toEqual([{ kind: 'decided', idx: 1, entry: 'b' }]);
  });
});

describe('H10: an accepted index never goes down within a ballot', () => {
  test('a late Accepted does not lower it', () => {
    const node = new StepNode();
    const n = node.leadAndBeReady();
    node.flushes = 'whenTold';
    node.append('a', 'b', 'c');
    node.receive(1, { kind: 'accepted', ballot: n, acceptedIdx: 3 });
    node.receive(1, { kind: 'accepted', ballot: n, acceptedIdx: 1 });
    node.receive(3, { kind: 'accepted', ballot: n, acceptedIdx: 3 });
    expect(node.decidedIdx).toBe(3);
  });

  test('an Accepted of another ballot does not count', () => {
    const node = new StepNode();
    node.leadAndBeReady();
    node.append('a').receive(1, { kind: 'accepted', ballot: n1, acceptedIdx: 1 });
    expect(node.decidedIdx).toBe(0);
  });
});

describe('H17: receiver, sender and configuration are checked', () => {
  test.each([
    { name: 'another receiver', message: { configurationId: 1, from: 1, to: 3 } },
    { name: 'an unknown sender', message: { configurationId: 1, from: 9, to: 2 } },
    { name: 'itself', message: { configurationId: 1, from: 2, to: 2 } },
  ])('a Prepare with $name changes nothing and gets no answer', ({ message }) => {
    const node = new StepNode();
    const n = ballot(5, message.from);
    node.input(() => node.omniPaxos.handleIncoming({ ...message, body: prepare(n) }));
    expect(node.storage.batches).toEqual([]);
    expect(node.sent()).toEqual([]);
  });

  test('only decided transfers cross configurations (X8)', () => {
    const node = new StepNode();
    node.receive(1, prepare(ballot(5, 1, 2)), 2);
    expect(node.storage.batches).toEqual([]);
    expect(node.sent()).toEqual([{ kind: 'decidedRequest', fromIdx: 0 }]);
    node.receive(1, decidedEntries(n1, 0, ['a']), 2);
    expect(node.decidedIdx).toBe(1);
  });
});

describe('H19: reconnected', () => {
  test('a leader sends a new Prepare to that peer only', () => {
    const node = new StepNode();
    const n = node.leadAndBeReady();
    node.input(() => node.omniPaxos.reconnected(3));
    expect(node.sentMessages()).toMatchObject([{ to: 3, body: { kind: 'prepare', ballot: n } }]);
  });

  test('a follower reports the state of its log to its leader', () => {
    const node = new StepNode().follow(n1, ['a']);
    node.input(() => node.omniPaxos.reconnected(1));
    expect(node.sentMessages()).toMatchObject([{ to: 1 }]);
  });
});

describe('H22: NotAccepted', () => {
  test('answers the Prepare of a stale candidate', () => {
    const node = new StepNode().follow(n2, ['a']);
    node.receive(1, prepare(n1));
    expect(node.sentMessages()).toMatchObject([
      { to: 1, body: { kind: 'notAccepted', promise: n2 } },
    ]);
    expect(node.omniPaxos.getPromise()).toEqual(n2);
  });

  test('makes the next takeover use a ballot above the promise that it carries', () => {
    const node = new StepNode();
    const first = node.takeOver();
    node.receive(1, { kind: 'notAccepted', promise: ballot(41, 1) });
    node.receive(3, { kind: 'notAccepted', promise: ballot(41, 1) });
    node.sent();
    for (let i = 0; i < 200 && !node.events.some((e) => e.kind === 'lostLeadership'); i++) {
      // The peers follow a higher ballot, and only NotAccepted says how much higher.
      node.tick().answerHeartbeats([1, 3], () => ({ followed: ballot(first.n + 1, 1) }));
    }
    expect(node.omniPaxos.getPromise().n).toBeGreaterThan(41);
    expect(first.n).toBeLessThan(41);
  });

  test('changes nothing if it is stale, with a promise below the leader’s ballot', () => {
    const node = new StepNode();
    const n = node.leadAndBeReady();
    node.receive(1, { kind: 'notAccepted', promise: { ...n, n: n.n - 1 } }).append('a');
    expect(node.sentOf('acceptDecide', 1)).toHaveLength(1);
  });
});
