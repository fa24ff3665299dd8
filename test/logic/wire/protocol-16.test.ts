/** The bytes that protocol 16 added keep their meaning, and never reach an older node. */

import { expect, it } from 'vitest';

import { bodyForVersion, versionOfRequest } from '../../../src/core/logic/wire/requests.js';
import { readRoot } from '../../style/sources.js';
import { reply, request } from './protocol-samples.js';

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

it.each(Object.entries(SAMPLES))('%s has the recorded bytes', (name, sample) => {
  const line = `${name} ${Buffer.from(sample.bytes).toString('hex')}`;
  expect(readRoot('test/fixtures/protocol-16.txt').split('\n')).toContain(line);
  expect(sample.decode(sample.bytes)).toEqual(sample.value);
});

it('an older node gets an ordinary read, and neither of the new requests', () => {
  expect(bodyForVersion({ ...read, ballot }, 15)).toEqual(read);
  expect(bodyForVersion({ ...read, ballot }, 16)).toEqual({ ...read, ballot });
  for (const kind of ['confirmLeader', 'followedBallot'] as const)
    expect(versionOfRequest({ kind })).toBe(16);
});
