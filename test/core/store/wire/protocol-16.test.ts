/** The bytes that protocol 16 added keep their meaning, and never reach an older node. */

import { expect, it } from 'vitest';

import { encodeHelloReply } from '../../../../src/core/store/wire/handshake-codec.ts';
import { readRoot } from '../../../style/sources.ts';
import { bodyOf } from './frames.ts';
import { reply, request } from './protocol-samples.ts';

const ballot = 'c2.n7.p0@3';
const bytes = Uint8Array.of(1, 2, 3);
const read = { kind: 'redisRead', batch: bytes, isShort: true } as const;

const SAMPLES = {
  redisRead: request({ ...read, ballot }),
  confirmLeader: request({ kind: 'confirmLeader' }),
  followedBallot: request({ kind: 'followedBallot' }),
  unconfirmedPart: reply({ kind: 'redisPart', bytes, nextId: 0, isUnconfirmed: true }),
  confirmedLeader: reply({
    kind: 'confirmedLeader',
    leadership: { ballot, followers: [1, 4], neededCount: 1 },
  }),
  followedBallotReply: reply({ kind: 'followedBallot', ballot }),
};

it('a node accepts a client with the recorded bytes', () => {
  const reply = {
    kind: 'accepted',
    version: 16,
    clusterId: new Uint8Array(16),
    pid: 2,
    appliedIdx: 3,
    leader: 1,
  } as const;
  const body = bodyOf(encodeHelloReply(reply));
  expect(Buffer.from(body).toString('hex')).toBe(`0110${'00'.repeat(16)}02030100`);
});

it.each(Object.entries(SAMPLES))('%s has the recorded bytes', (name, sample) => {
  const line = `${name} ${Buffer.from(sample.bytes).toString('hex')}`;
  expect(readRoot('test/fixtures/protocol-16.txt').split('\n')).toContain(line);
  expect(sample.decode(sample.bytes)).toEqual(sample.value);
});
