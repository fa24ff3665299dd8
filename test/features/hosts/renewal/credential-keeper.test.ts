import { describe, expect, it } from 'vitest';

import { keepIn, NO_QUORUM, QUORUM } from './credential-scenarios.ts';

const LOCKED_OUT = { kind: 'lockedOut' } as const;

describe('N48: following a restore', () => {
  it('stays with a cluster that has a quorum, although a successor answers', async () => {
    expect((await keepIn({ contactAt: () => QUORUM })).steps).toEqual([]);
  });

  it('stays through outages that are each shorter than 30 s', async () => {
    const { steps } = await keepIn({
      contactAt: (nowMs) => (nowMs % 30_000 === 0 ? QUORUM : NO_QUORUM),
    });
    expect(steps).toEqual([]);
  });

  it.each([NO_QUORUM, LOCKED_OUT])(
    'follows 30 s after a quorum gave way to $kind',
    async (contact) => {
      const { movedAtMs } = await keepIn({
        contactAt: (nowMs) => (nowMs < 10_000 ? QUORUM : contact),
      });
      expect(movedAtMs).toBe(40_000);
    },
  );

  it('adds neither the timeouts of its polls nor pauses to those 30 s', async () => {
    const contactAt = (nowMs: number) => (nowMs < 10_000 ? QUORUM : NO_QUORUM);
    expect((await keepIn({ contactAt, timeoutMs: 3_000 })).movedAtMs).toBe(40_000);
  });

  it('follows at once if its file already names the successor', async () => {
    expect((await keepIn({ contactAt: () => QUORUM, hasLeft: true })).movedAtMs).toBe(2_000);
  });

  it('says once that it cannot write its file, and follows as soon as that is replaced', async () => {
    expect(await keepIn({ contactAt: () => NO_QUORUM, failsUntilMs: 56_000 })).toEqual({
      movedAtMs: 56_000,
      steps: ['follow 32', 'follow 42', 'follow 52', 'follow 56'],
      problems: ['follow'],
    });
  });
});

describe('renewing in a rotation', () => {
  it('renews once in each phase', async () => {
    const contactAt = (nowMs: number) => ({ ...QUORUM, phaseIdx: nowMs < 100_000 ? 7 : 9 });
    expect((await keepIn({ contactAt })).steps).toEqual(['renew 2', 'renew 100']);
  });

  it('renews once a minute while another copy of its file keeps the rotation waiting', async () => {
    const contactAt = (nowMs: number) => ({ ...QUORUM, phaseIdx: 7, isAwaited: nowMs < 150_000 });
    expect((await keepIn({ contactAt })).steps).toEqual(['renew 2', 'renew 62', 'renew 122']);
  });

  it.each([
    ['OMNIKV_IO', 70_000, ['renew 2', 'renew 62', 'renew 70']],
    ['OMNIKV_OVERLOADED', 6_000, ['renew 2', 'renew 4', 'renew 6']],
  ] as const)('pauses only if the failure lasts: %s', async (failure, failsUntilMs, steps) => {
    const contactAt = () => ({ ...QUORUM, phaseIdx: 7 });
    expect(await keepIn({ contactAt, failure, failsUntilMs })).toMatchObject({
      steps,
      problems: ['renew'],
    });
  });
});

describe('N61: enrolling with the token', () => {
  const contactAt = (nowMs: number) =>
    nowMs === 10_000 ? LOCKED_OUT : nowMs < 10_000 ? NO_QUORUM : QUORUM;

  it('enrols when it is locked out, and not in an outage', async () => {
    expect((await keepIn({ contactAt, hasToken: true })).steps).toEqual(['enrol 10']);
  });

  it('gives up if the cluster denies the enrolment', async () => {
    const failure = 'OMNIKV_NOT_ALLOWED';
    const keeping = keepIn({ contactAt, hasToken: true, failure, failsUntilMs: Infinity });
    await expect(keeping).rejects.toMatchObject({ code: failure });
  });
});
