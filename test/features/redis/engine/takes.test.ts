/** The credit of a job outlasts the takes of other clients (G25). */

import { expect, test } from 'vitest';

import { idCandidatesIn, jobIdsOf } from '../../../../src/features/redis/engine/space/job-ids.ts';
import { OlderCredits } from '../../../../src/features/redis/engine/space/older-credits.ts';
import { Takes } from '../../../../src/features/redis/engine/space/takes.ts';
import { sweep } from '../../../support/sweep.ts';

const ID = 'b4a577edbccf1d805744efa9';
const RETRY = { ids: [ID], minCount: 1, sizeBytes: 3_000, isRequeue: false };

function takesAfter(job: string, otherReply: string): Takes {
  const takes = new Takes();
  for (const reply of [`$${job.length}\r\n${job}\r\n`, ...Array<string>(1_100).fill(otherReply)]) {
    takes.note({
      replies: Buffer.from(reply),
      sizeBytes: reply.length,
      count: 1,
      source: 0,
      atMs: 0,
      holdMs: 1,
    });
  }
  return takes;
}

test.each([':1\r\n', '$-1\r\n', '$\x01\x04:1\r\n'])(
  'removals that reply %j displace no take',
  (reply) => {
    expect(takesAfter('job', reply).open(0)).toHaveLength(1);
  },
);

test('small takes do not displace a large one without an id', () => {
  expect(takesAfter('x'.repeat(300_000), '$1\r\na\r\n').open(0)[0]!.unnamedBytes).toBeGreaterThan(
    600_000,
  );
});

test('the credit of a displaced take keeps its size and its end', () => {
  const takes = takesAfter(ID, '$1\r\na\r\n');
  expect([3_600_000, 3_599_000, 3_599_000].map((nowMs) => takes.spendOlder(RETRY, nowMs))).toEqual([
    false,
    true,
    false,
  ]);
});

test('a busy queue does not displace the id of another', () => {
  const credits = new OlderCredits();
  const credit = { source: 1, endMs: 2_000, namedBytes: 4_096, mayRequeue: true };
  credits.add(ID, { ...credit, source: 2, endMs: 1_000 }, 0);
  const count = sweep({ part: 5_000, whole: 1_000_000 });
  for (let at = 0; at < count; at++) credits.add(`${at}`, credit, 0);
  expect(credits.spend(RETRY, 0)).toBe(true);
  expect(credits.spend({ ...RETRY, ids: [`${count - 1}`] }, 0)).toBe(true);
});

test('the quick search finds an id at any position', () => {
  for (let length = 0; length < 60; length++) {
    const bytes = Buffer.from(`${'abc x'.repeat(12).slice(0, length)}"${ID}`);
    expect([...jobIdsOf(idCandidatesIn(bytes))]).toEqual([ID]);
  }
});
