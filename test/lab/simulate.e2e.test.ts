/** `omnikv simulate` as users run it, with its own processes and threads. */

import { describe, expect, it } from 'vitest';
import { envelopeOf, runCli } from '../support/cli.ts';
import { sweep } from '../support/sweep.ts';

const SEEDS = sweep({ part: 2, whole: 4 });
const SHARED = { process: 'shared' } as const;

describe('omnikv simulate', () => {
  it(`A1: the same ${SEEDS} seeds give the same traces in two fresh processes`, async () => {
    const args = ['simulate', '--seeds', String(SEEDS), '--for', '1s', '--json'];
    const first = envelopeOf(await runCli(args));
    const second = envelopeOf(await runCli([...args, '--workers', '1']));
    expect(first).toMatchObject({ ok: true, seeds: SEEDS, failed: [] });
    expect(second).toEqual({ ...first, elapsedMs: second.elapsedMs });
  });

  it('A1: a seed with gateways gives the same trace in a worker thread after another seed', async () => {
    const args = ['simulate', '--features', 'gateways', '--seeds', '2', '--for', '1s', '--json'];
    const first = envelopeOf(await runCli([...args, '--workers', '2']));
    const second = envelopeOf(await runCli([...args, '--workers', '1']));
    expect(first).toMatchObject({ ok: true, seeds: 2, failed: [] });
    expect(second).toEqual({ ...first, elapsedMs: second.elapsedMs });
  });

  it('replays one run with a readable trace that changes nothing', async () => {
    const args = ['simulate', '--seed', '7', '--nodes', '3', '--for', '500ms'];
    const plain = envelopeOf(await runCli([...args, '--json'], SHARED));
    expect(plain).toMatchObject({ ok: true, seed: '0x0000000000000007', nodeCount: 3 });
    const traced = await runCli([...args, '--trace'], SHARED);
    expect(traced.stdout).toContain(`hash        ${String(plain.hash)}\n`);
    expect(traced.stdout).toMatch(/^time +who +what$/m);
    expect(traced.stdout).toMatch(/n\d → n\d +Prepare /);
    expect(traced.stdout.endsWith('\npassed\n')).toBe(true);
  });

  it.each([
    ['--seeds', '10', '--seed', '1'],
    ['--seeds', '10', '--trace'],
    ['--first', '10'],
    ['--seeds', '0'],
    ['--nodes', '8'],
    ['--features', 'distant-host,redis'],
    ['--seed', '-1'],
    ['--seed', '0x10000000000000000'],
  ])('refuses %s %s %s %s', async (...args) => {
    const result = await runCli(['simulate', ...args.filter(Boolean), '--json'], SHARED);
    expect(envelopeOf(result).error).toMatchObject({ exit: 64 });
  });
});
