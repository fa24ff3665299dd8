/**
 * The load of `bench`, and the faults of `pause` and `chaos`, on real nodes. `check` and `verify`
 * confirm that they did no harm.
 */

import { describe, expect, it, vi } from 'vitest';
import { parseBallot } from '../../src/core/log/omnipaxos/model/ballot.ts';
import { IS_WHOLE_SWEEP } from '../support/sweep.ts';
import { runningCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

interface NodeJson {
  readonly pid: number;
  readonly state: string;
  readonly links: Readonly<Record<string, { readonly state: string }>>;
}

/** With five nodes, chaos lets two fail at once, and verify compares more than a quorum. */
const cluster = runningCluster(5);

async function statesOf(): Promise<string> {
  const { nodes } = await cluster.json('status');
  return (nodes as NodeJson[]).map(({ state }) => state).join(' ');
}

async function ballotN(): Promise<number> {
  const { ballot } = await cluster.json('leader');
  return parseBallot(ballot as string)?.n ?? 0;
}

const ALL_RUN = 'running running running running running';

const BRIEF = ['--concurrency', '8', '--keys', '20', '--duration', '200ms'];

describe('bench', () => {
  it.each(['put', 'get', 'incr', 'mixed'])('%s: reports the rate and latencies', async (op) => {
    const answer = await cluster.json('bench', '--op', op, ...BRIEF);
    expect(answer).toMatchObject({ ok: true, operation: op, errors: 0, unknown: 0 });
    const { p50Ms, p99Ms, p999Ms, maxMs, opsPerSecond } = answer as unknown as Record<
      string,
      number
    >;
    expect(opsPerSecond).toBeGreaterThan(0);
    expect(p50Ms).toBeGreaterThan(0);
    expect([p50Ms, p99Ms, p999Ms, maxMs]).toEqual(
      [p50Ms, p99Ms, p999Ms, maxMs].sort((a, b) => (a ?? 0) - (b ?? 0)),
    );
  });

  it('reports as many increments as the counters hold', async () => {
    await cluster.ok('del', ...Array.from({ length: 20 }, (_, i) => `bench-count-${i}`));
    const answer = await cluster.json('bench', '--op', 'incr', ...BRIEF);
    const scan = await cluster.json('scan', 'bench-count-');
    const items = scan.items as { readonly value: { readonly value: string } }[];
    const sum = items.reduce((total, item) => total + Number(item.value.value), 0);
    // Each of the eight callers makes one warm-up call.
    expect(sum).toBe((answer.operations as number) + 8);
  });

  it('prints a human-readable table', async () => {
    const table = await cluster.ok('bench', '--value-size', '100', ...BRIEF);
    expect(table).toMatch(/^operations +\d+$/m);
    expect(table).toMatch(/^p99\.9 +\d+\.\d\d ms$/m);
  });

  it.each([
    ['--concurrency', '0'],
    ['--concurrency', '20000'],
    ['--keys', '1e3'],
    ['--value-size', '2000000'],
    ['--duration', '5'],
    ['--op', 'cas'],
  ])('refuses %s %s', async (flag, value) => {
    expect((await cluster.json('bench', flag, value)).status).toBe(64);
  });
});

describe('pause and resume', () => {
  it('U7: show in status, as state and as links, and are undone by one command', async () => {
    expect(await cluster.ok('pause', '2')).toMatch(/^node 2 paused \(process \d+\)$/);
    expect((await cluster.run(['pause', '2'])).stderr).toMatch(/already paused/);
    // Node 2 may have been the leader, and status reports no quorum until another is elected.
    const degraded = await vi.waitFor(async () => {
      const answer = await cluster.json('status');
      expect(answer.status).toBe(3);
      return answer;
    }, 60_000);
    expect(degraded.error?.suggestions).toEqual(['omnikv resume 2']);
    const nodes = degraded.nodes as NodeJson[];
    expect(nodes[1]?.state).toBe('paused');
    expect(nodes[0]?.links['2']?.state).toBe('paused');
    await cluster.ok('put', 'during', '1');
    const verified = await cluster.run(['verify']);
    expect(verified.stdout).toMatch(/^4 nodes have applied 0\.\.\d+ with digest [0-9a-f]+$/m);
    expect(verified.stderr).toContain('node 2 is paused: not compared');
    expect((await cluster.run(['recover', '2'])).stderr).toMatch(/next: omnikv resume 2/);
    expect(await cluster.ok('resume')).toBe('node 2 resumed');
    await cluster.ok('resume', '2');
    expect(await cluster.ok('verify')).toMatch(/^5 nodes have applied/);
  });

  it('S3: a resumed leader has lost its ballot, and serves no stale read', async () => {
    await cluster.ok('put', 'seen', '1');
    const before = await ballotN();
    const paused = await cluster.ok('pause', 'leader');
    const leader = /^node (\d) paused/.exec(paused)?.[1] ?? '';
    await cluster.ok('put', 'seen', '2');
    await cluster.ok('resume', leader);
    expect(await cluster.ok('get', 'seen', '--node', leader)).toBe('2');
    await cluster.ok('wait', '--for', 'leader');
    // On a busy machine the same node may have been elected again.
    expect(await ballotN()).toBeGreaterThan(before);
  });

  it('a timed pause ends after its duration, or at once on Ctrl-C', async () => {
    expect(await cluster.ok('pause', '1', '3', '--for', '50ms')).toMatch(/node 3 resumed$/);
    for (const signal of ['SIGINT', 'SIGTERM'] as const) {
      const pause = cluster.begin('pause', '2', '--for', '1m');
      await pause.printed('node 2 paused');
      expect(await statesOf()).toContain('paused');
      expect(await pause.stop(signal)).toBe(130);
    }
    expect(await statesOf()).toBe(ALL_RUN);
  });

  it('pause rejects a node that cannot be paused, and then pauses none', async () => {
    await cluster.ok('crash', '5');
    const refused = await cluster.json('pause', '1', '5');
    expect(refused).toMatchObject({ status: 69, error: { code: 'OMNIKV_NODE_DOWN' } });
    expect(await statesOf()).toBe(ALL_RUN.replace(/running$/, 'down'));
    expect((await cluster.json('chaos', '--for', '1s')).error?.suggestions).toEqual([
      'omnikv recover 5',
    ]);
    await cluster.ok('recover');
  });
});

describe('restart', () => {
  it('starts what it has stopped, also when it is interrupted', async () => {
    const before = cluster.livingProcesses();
    const restart = cluster.begin('restart');
    await until(
      () =>
        cluster.livingProcesses().some((osPid) => !before.includes(osPid)) ||
        cluster.livingProcesses().length < before.length,
      'a node that stops',
    );
    expect(await restart.stop('SIGTERM')).toBe(130);
    await cluster.statusOnce(0);
  });
});

describe('chaos', () => {
  it.runIf(IS_WHOLE_SWEEP)(
    'under load loses nothing, and leaves all nodes running with equal states',
    async () => {
      const load = ['bench', '--op', 'mixed', '--concurrency', '8', '--record', 'h.ndjson'];
      const [bench, chaos] = await Promise.all([
        cluster.json(...load, '--duration', '9s', '--timeout', '10s'),
        cluster.run(['chaos', '--for', '8s', '--seed', '42', '--json']),
      ]);
      expect(bench.operations).toBeGreaterThan(10);
      const lines = chaos.stdout.trimEnd().split('\n');
      const stream = lines.map((line) => JSON.parse(line) as Record<string, unknown>);
      const summary = stream.pop();
      expect(summary).toMatchObject({
        ok: true,
        seed: '0x000000000000002a',
        runningCount: 5,
        problem: null,
      });
      const deeds = (action: string) => stream.filter((line) => line.action === action).length;
      expect(deeds('crash') + deeds('pause')).toBeGreaterThan(1);
      expect([deeds('crash'), deeds('pause')]).toEqual([deeds('recover'), deeds('resume')]);
      expect(await statesOf()).toBe(ALL_RUN);
      expect(await cluster.ok('verify')).toMatch(/^5 nodes have applied/);
      expect(await cluster.ok('check', 'h.ndjson')).toMatch(/^VALID: \d+ operations/);
    },
  );

  it('undoes its faults even if it is interrupted or its output is closed', async () => {
    const interrupted = cluster.begin('chaos', '--mix', 'pause', '--seed', '7');
    await interrupted.printed('pause node');
    expect(await interrupted.stop('SIGTERM')).toBe(130);
    expect(await statesOf()).toBe(ALL_RUN);
    const unread = cluster.begin('chaos', '--mix', 'crash', '--seed', '8');
    await unread.printed('crash node');
    unread.child.stdout.destroy();
    await unread.status;
    expect(await statesOf()).toBe(ALL_RUN);
  });

  it.each([
    ['--mix', 'cut'],
    ['--mix', ''],
    ['--seed', '0xyz'],
    ['--seed', '18446744073709551616'],
    ['--for', '60'],
  ])('refuses %s %s', async (flag, value) => {
    expect((await cluster.json('chaos', flag, value)).status).toBe(64);
  });

  it('needs --quorum-loss on a cluster that cannot spare a node', async () => {
    await cluster.ok('init', '--nodes', '1', '--dir', 'alone');
    await cluster.ok('start', '--dir', 'alone');
    expect((await cluster.json('chaos', '--dir', 'alone')).error).toMatchObject({
      code: 'OMNIKV_USAGE',
      suggestions: ['omnikv --dir alone chaos --quorum-loss'],
    });
    const loss = ['--quorum-loss', '--for', '1s', '--seed', '3', '--dir', 'alone'];
    expect(await cluster.ok('chaos', ...loss)).toMatch(/node 1 leads, 1 of 1 nodes running$/);
    expect(await cluster.ok('verify', '--dir', 'alone')).toMatch(/^1 node has applied/);
    await cluster.ok('destroy', '--yes', '--dir', 'alone');
  });
});

describe('verify', () => {
  it('says that there is nothing to compare instead of reporting equal states', async () => {
    await cluster.ok('stop', '2,3,4,5');
    const answer = await cluster.json('verify');
    expect(answer).toMatchObject({ status: 69, error: { code: 'OMNIKV_UNREACHABLE' } });
  });
});

it('bench exits with 69 on a stopped cluster instead of reporting an empty measurement', async () => {
  await cluster.ok('stop');
  const answer = await cluster.json('bench', ...BRIEF, '--timeout', '1s');
  expect(answer.status).toBe(69);
});
