/** Metrics are valid and count what happened, and a node is ready only when it can serve. */

import { describe, expect, it } from 'vitest';

import { parseHttpAddress } from '../../../../src/core/config/http-address.ts';
import { ZERO_BALLOT } from '../../../../src/core/log/omnipaxos/model/ballot.ts';
import type { OmniPaxosStatus } from '../../../../src/core/log/omnipaxos/omnipaxos.ts';
import { isRunCommand } from '../../../../src/core/base/platform/ports/run-command.ts';
import { PeerProgress } from '../../../../src/core/node/replica/peer-progress.ts';
import { Exposition, Histogram } from '../../../../src/core/node/server/exposition.ts';
import {
  whyNotReady,
  type ReadinessSource,
} from '../../../../src/features/monitor/node/readiness.ts';
import { RequestTimer } from '../../../../src/core/node/server/request-meter.ts';
import type { Symptom } from '../../../../src/core/store/wire/node-status.ts';

describe('the text format', () => {
  it('escapes labels, and omits samples without a value', () => {
    const out = new Exposition();
    out.gauge('a', 'Help.', [
      [{ text: 'x"\\\n' }, true],
      [{ text: 'y' }, undefined],
    ]);
    expect(out.toString()).toBe('# HELP a Help.\n# TYPE a gauge\na{text="x\\"\\\\\\n"} 1\n');
  });

  it.each([
    [0, '0.00025'],
    [0.25, '0.00025'],
    [0.26, '0.0005'],
    [1, '0.001'],
    [1.01, '0.002'],
    [8_192, '8.192'],
    [8_193, '+Inf'],
    [2 ** 40, '+Inf'],
  ])('counts %d ms in the buckets from le=%s upwards', (durationMs, bound) => {
    const histogram = new Histogram();
    histogram.record(durationMs, 3);
    const out = new Exposition();
    out.histogram('a_seconds', 'Help.', histogram);
    const lines = out.toString().trimEnd().split('\n');
    expect(lines.find((line) => line.endsWith(' 3'))).toBe(`a_seconds_bucket{le="${bound}"} 3`);
    expect(lines.slice(-2)).toEqual([
      `a_seconds_sum ${(3 * durationMs) / 1_000}`,
      'a_seconds_count 3',
    ]);
  });
});

describe('the timer of requests', () => {
  it('counts every request, and reads the clock for one per turn', () => {
    let nowMs = 0;
    let readCount = 0;
    const timer = new RequestTimer({ nowMs: () => (readCount++, nowMs) });
    const answered: number[] = [];
    const sink = { reply: (id: number) => void answered.push(id) };
    // The first request is answered at once, so its latency must not be used for the next three.
    timer.begin(sink).reply(9, { kind: 'pong' });
    const sinks = [timer.begin(sink), timer.begin(sink), timer.begin(sink)];
    timer.endTurn();
    nowMs = 10;
    for (const [id, each] of sinks.entries()) each.reply(id, { kind: 'pong' });
    expect(answered).toEqual([9, 0, 1, 2]);
    expect([timer.count, timer.durations.sumMs, readCount]).toEqual([4, 30, 4]);
  });
});

describe('readiness', () => {
  type Facts = Partial<Omit<ReadinessSource, 'status'>> &
    Partial<Record<'leads' | 'isServing' | 'hasQuorum' | 'isHappy' | 'isPeerHappy', boolean>>;

  function reasonOf(facts: Facts, symptoms: readonly Symptom[] = []): string | undefined {
    const { leads, isServing = false, hasQuorum = false, isHappy = false } = facts;
    const ballots = { ballot: ZERO_BALLOT, followed: ZERO_BALLOT };
    const lastReply = { ...ballots, isHappy: facts.isPeerHappy === true };
    const status: Partial<OmniPaxosStatus> = {
      role: leads === true ? 'leader' : 'follower',
      isServing,
      election: { ...ballots, isHappy, hasQuorum },
      peers: [{ pid: 2, isConnected: true, acceptedIdx: undefined, lastReply }],
    };
    const usual = { isMember: true, isStopping: false, isLoading: false, hasCaughtUp: true };
    return whyNotReady({ ...usual, ...facts, status: () => status as OmniPaxosStatus }, symptoms);
  }

  it.each<[Facts, string | undefined]>([
    [{ leads: true, isServing: true, hasCaughtUp: false }, undefined],
    [{ isHappy: true }, undefined],
    [{ isPeerHappy: true }, undefined],
    [{ leads: true, isPeerHappy: true }, undefined],
    [{}, 'the node knows no leader with a quorum'],
    [{ leads: true }, 'the node leads, but reaches no quorum'],
    [{ leads: true, hasQuorum: true }, 'the node is becoming the leader'],
    [{ isHappy: true, hasCaughtUp: false }, 'the node is catching up'],
    [{ isHappy: true, isLoading: true }, 'the node is loading a snapshot'],
    [{ isHappy: true, isMember: false }, 'the node is not a member'],
    [{ leads: true, isServing: true, isStopping: true }, 'the node is stopping'],
  ])('with %j: %s', (facts, reason) => {
    expect(reasonOf(facts)).toBe(reason);
  });

  it.each<[Symptom['kind'], string | undefined]>([
    ['stalledDisk', 'the disk has stalled: a sync has not ended for 6.0 s'],
    ['slowDisk', undefined],
    ['starved', undefined],
  ])('with the symptom %s: %s', (kind, reason) => {
    for (const facts of [{ isHappy: true }, { leads: true, isServing: true }]) {
      expect(reasonOf(facts, [{ kind, durationMs: 6_000 }])).toBe(reason);
    }
  });

  it('allows a follower to be two heartbeats behind a growing log, and no more', () => {
    const progress = new PeerProgress();
    expect(progress.isReachedBy(0)).toBe(false);
    for (const decidedIdx of [100, 200, 300, 400]) progress.heard(1, decidedIdx);
    progress.heard(2, 50);
    expect([199, 200].map((idx) => progress.isReachedBy(idx))).toEqual([false, true]);
  });
});

it('an HTTP address is an IP address and a port, and never a name to look up', () => {
  expect(['0.0.0.0:80', '[::1]:0', 'localhost:65535'].map(parseHttpAddress)).toEqual([
    { host: '0.0.0.0', port: 80 },
    { host: '::1', port: 0 },
    { host: 'localhost', port: 65_535 },
  ]);
  const wrong = ['', '80', ':80', 'db1:80', '1.2.3.4', '1.2.3.400:80', '[:::]:80', '[::1]:65536'];
  expect(wrong.filter((text) => parseHttpAddress(text) !== undefined)).toEqual([]);
});

it.each([
  ['node /usr/bin/omnikv run', true],
  ['/usr/bin/node --max-semi-space-size=8 /a b/bin/run.js run 2 --dir /x', true],
  ['node /usr/bin/omnikv --dir /x run', true],
  ['node /usr/bin/omnikv get run', false],
  ['node /usr/bin/omnikv running', false],
  ['sudo omnikv run', false],
])('the command line %j is that of a foreground node: %s', (line, isRun) => {
  expect(isRunCommand(line)).toBe(isRun);
});
