/**
 * The commands for link and disk faults on three real nodes: what they write, print and reject. The
 * transport tests check that frames really stop, and tests in virtual time check the disks' delays.
 */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { parseLinksFile } from '../../src/core/config/links-file.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

interface NodeJson {
  readonly pid: number;
  readonly links: Readonly<Record<string, { readonly fault?: { readonly isCut: boolean } }>>;
}

const cluster = new TempCluster();
afterAll(async () => await cluster.dispose());

beforeAll(async () => {
  await cluster.ok('init', '--nodes', '3');
  await cluster.ok('start');
});

async function healAll(): Promise<void> {
  await cluster.ok('heal');
  await cluster.ok('wait', '--for', 'synced');
}

function links(): string {
  const { faults } = parseLinksFile(readFileSync(cluster.path('run', 'links.json')));
  return faults
    .map(({ from, to, fault }) => `${from}>${to}${fault.isCut ? '' : ' open'}`)
    .join(' ');
}

/** The leader may still change just after links were healed. */
async function leader(): Promise<number> {
  return await vi.waitFor(async () => {
    const { leader: pid } = await cluster.json('status');
    expect(pid).not.toBeNull();
    return Number(pid);
  }, 60_000);
}

/** Whether node `from` itself reports the link as cut. */
async function isCutBy(from: number, to: number): Promise<boolean | undefined> {
  const { nodes } = await cluster.json('status');
  const node = (nodes as NodeJson[]).find(({ pid }) => pid === from);
  return node?.links[String(to)]?.fault?.isCut;
}

describe('cut and heal', () => {
  beforeEach(healAll);

  it('U7: cut is recorded in run/links.json, heal removes it, and both are idempotent', async () => {
    expect(await cluster.ok('cut', '1-3')).toBe('node 1 - node 3: cut');
    expect(links()).toBe('1>3 3>1');
    expect(await cluster.ok('cut', '2>3')).toBe('node 2 > node 3: cut');
    expect(links()).toBe('1>3 2>3 3>1');
    expect(await cluster.ok('heal', '3-1')).toBe('node 1 - node 3: healed');
    expect(links()).toBe('2>3');
    expect(await cluster.ok('heal')).toBe('node 2 > node 3: healed');
    expect(await cluster.ok('heal')).toBe('');
    expect(links()).toBe('');
  });

  it('cut accepts roles as node names, and wait does not count a cut-off leader', async () => {
    await cluster.ok('cut', 'leader>followers');
    const cutOff = Number(links()[0]);
    const others = [1, 2, 3].filter((other) => other !== cutOff);
    expect(links()).toBe(others.map((other) => `${cutOff}>${other}`).join(' '));
    await cluster.ok('wait', '--for', 'leader');
    expect(await leader()).not.toBe(cutOff);
  });

  it('a cut survives a crash and recovery of the nodes, and a scenario is rejected meanwhile', async () => {
    await cluster.ok('cut', '1>3');
    await cluster.ok('crash', '1', '3');
    const { error } = await cluster.json('scenario', 'chained');
    expect([error?.code, error?.suggestions]).toEqual(['OMNIKV_NODE_DOWN', ['omnikv recover 1']]);
    expect(links()).toBe('1>3');
    expect(await cluster.ok('cut', '3>1')).toBe('node 3 > node 1: cut');
    await cluster.ok('recover');
    expect(links()).toBe('1>3 3>1');
  });

  it('a timed cut expires, and the next command removes it from the file', async () => {
    const cut = await cluster.json('cut', '1>2', '--for', '1ms');
    expect(cut.faults).toEqual([expect.objectContaining({ from: 1, to: 2, isCut: true })]);
    const next = await cluster.json('cut', '2>3', '--for', '30s');
    expect(next.faults).toHaveLength(1);
    expect(links()).toBe('2>3');
  });

  it('--reset raises the counter of each direction, and heal does not lower it', async () => {
    await cluster.ok('cut', '1-2', '--reset');
    await cluster.ok('heal');
    await cluster.ok('cut', '1>2', '--reset');
    expect(parseLinksFile(readFileSync(cluster.path('run', 'links.json'))).resets).toEqual([
      { from: 1, to: 2, count: 2 },
      { from: 2, to: 1, count: 1 },
    ]);
  });

  it('cut works even if the file is damaged', async () => {
    writeFileSync(cluster.path('run', 'links.json'), '{"faults":[{"from":1');
    await cluster.ok('cut', '1>2');
    expect(links()).toBe('1>2');
  });

  it('cut names a paused node that has not applied it, and resume makes the node apply it', async () => {
    for (const [command, isCut] of [
      ['cut', true],
      ['heal', undefined],
    ] as const) {
      await cluster.ok('pause', '2');
      try {
        const { stderr, status } = await cluster.run([command, '1-2']);
        expect(status).toBe(0);
        expect(stderr).toContain('node 2 has not applied the change: it is paused');
      } finally {
        await cluster.ok('resume', '2');
      }
      await vi.waitFor(async () => expect(await isCutBy(2, 1)).toBe(isCut), 60_000);
    }
  });
});

describe('cut and link', () => {
  beforeEach(healAll);

  it('cut accepts all links of a node, and all links between groups', async () => {
    expect(await cluster.ok('cut', '2-others', '--for', '30s')).toMatch(
      /^node 1 - node 2: cut, heals in 30 s\nnode 2 - node 3: cut, heals in 30 s$/,
    );
    await cluster.ok('heal');
    await cluster.ok('cut', '1,2/3');
    expect(links()).toBe('1>3 2>3 3>1 3>2');
  });

  it('link adds delay and loss, keeps a cut, and is replaced by the next link command', async () => {
    const line = 'node 1 - node 3: delay 50 ms ± 10 ms, drop 5 %';
    expect(
      await cluster.ok('link', '1-3', '--delay', '50ms', '--jitter', '10ms', '--drop', '5%'),
    ).toBe(line);
    expect(links()).toBe('1>3 open 3>1 open');
    await cluster.ok('cut', '1>3');
    expect(await cluster.ok('link', '1>3', '--rate', '100KiB')).toBe(
      'node 1 > node 3: cut, at most 100 KiB/s',
    );
  });
});

describe('scenario', () => {
  beforeEach(healAll);

  it('says which nodes it chose and why, and heal undoes it', async () => {
    await leader();
    const text = await cluster.ok('scenario', 'chained');
    // On a busy machine the leader may have changed since the last check.
    const chosen = /leader: node (\d) \(serves now; loses only its link to node (\d)/.exec(text);
    const [, pid, last] = chosen ?? [];
    expect(last).toBe(pid === '3' ? '2' : '3');
    expect(text).toContain(`cut-off: node ${last} (`);
    expect(links().split(' ')).toHaveLength(2);
    const restored = await cluster.json('heal');
    expect(restored).toMatchObject({ faults: [] });
    expect(restored.changed).toHaveLength(2);
  });

  it('constrained names the leader and the hub, and cuts all links of the leader', async () => {
    await leader();
    await cluster.ok('link', 'all-all', '--delay', '1ms');
    const answer = await cluster.json('scenario', 'constrained', '--for', '1m');
    // On a busy machine the leader may have changed since the last check.
    expect(answer.roles).toMatchObject([{ role: 'leader' }, { role: 'hub' }]);
    const [{ pid } = { pid: 0 }] = answer.roles as readonly { readonly pid: number }[];
    const isOfLeader = (link: string) => link.split('>').includes(String(pid));
    expect(links().split(' ').every(isOfLeader)).toBe(true);
    expect(links().split(' ')).toHaveLength(4);
  });
});

describe('bad input', () => {
  beforeAll(healAll);

  it.each([
    [['cut', '1'], 'OMNIKV_USAGE', 64],
    [['cut', '2-2'], 'OMNIKV_USAGE', 64],
    [['cut', '1-9'], 'OMNIKV_UNKNOWN_NODE', 64],
    [['cut', 'lead-2'], 'OMNIKV_UNKNOWN_NODE', 64],
    [['heal', '1-9'], 'OMNIKV_UNKNOWN_NODE', 64],
    [['cut', 'all-others'], 'OMNIKV_USAGE', 64],
    [['cut', '1,2/2,3'], 'OMNIKV_USAGE', 64],
    [['cut', '1,2'], 'OMNIKV_USAGE', 64],
    [['link', '1-3'], 'OMNIKV_USAGE', 64],
    [['link', '1-3', '--for', '5s'], 'OMNIKV_USAGE', 64],
    [['link', '1-3', '--drop', '101%'], 'OMNIKV_USAGE', 64],
    [['link', '1-3', '--drop', '5'], 'OMNIKV_USAGE', 64],
    [['link', '1-3', '--rate', 'fast'], 'OMNIKV_USAGE', 64],
    [['scenario', 'chaos'], 'OMNIKV_USAGE', 64],
  ])('%j is %s, and changes nothing', async (args, code, status) => {
    const refused = await cluster.json(...args);
    expect(refused.error?.code).toBe(code);
    expect(refused.status).toBe(status);
    expect(refused.error?.suggestions.length).toBeGreaterThan(0);
    expect(links()).toBe('');
  });
});

function eventsOf(pid: number): readonly string[] {
  const text = readFileSync(cluster.path('logs', `node${pid}.log`), 'utf8');
  return text
    .trim()
    .split('\n')
    .map((line) => (JSON.parse(line) as { event: string }).event);
}

describe('omnikv disk', () => {
  beforeEach(healAll);

  it('injects, replaces, lists and heals the faults of the named nodes', async () => {
    const delayed = await cluster.ok('disk', '1,2', '--delay', '5ms', '--for', '1h');
    expect(delayed).toMatch(/^disk of node 1: delay 5 ms, heals in .*\ndisk of node 2: delay 5 ms/);
    const stalled = { pid: 2, isStalled: true, delayMs: 0, expiresAtEpochMs: null };
    expect(await cluster.json('disk', '2', '--stall')).toMatchObject({ changed: [stalled] });
    expect(await cluster.ok('disk', '1', '--heal')).toMatch(/^disk of node 1: healed$/m);
    expect(await cluster.json('disk')).toMatchObject({ faults: [stalled] });
    expect(await cluster.json('status')).toMatchObject({ diskFaults: [stalled] });
    const { stdout, stderr } = await cluster.run(['status']);
    expect(stdout).toContain('injected into the disk of node 2: stalled');
    expect(stderr).not.toContain('stored fault');
    expect(await cluster.json('heal', '1-2')).not.toHaveProperty('changedDisks');
    expect(await cluster.json('heal')).toMatchObject({ changedDisks: [stalled] });
    expect(await cluster.json('disk')).toMatchObject({ faults: [] });
  });

  it.each([
    [['2'], 'needs one of --delay, --stall, --heal'],
    [['--stall'], 'needs NODES for --stall'],
    [['2', '--stall', '--heal'], '--stall and --heal exclude each other'],
    [['2', '--heal', '--for', '1s'], '--for needs --delay or --stall'],
    [['2', '--delay', '300'], 'is not a duration'],
    [['9', '--stall'], 'there is no node 9'],
  ])('rejects %j and injects nothing', async (words, message) => {
    const { status, stderr } = await cluster.run(['disk', ...words]);
    expect(status).not.toBe(0);
    expect(stderr).toContain(message);
    expect(await cluster.json('disk')).toMatchObject({ faults: [] });
  });

  it('acknowledges no write while all disks are stalled, and resumes after heal', async () => {
    await cluster.ok('disk', 'all', '--stall');
    expect((await cluster.run(['put', 'a', '1', '--timeout', '300ms'])).status).not.toBe(0);
    await cluster.ok('disk', '--heal');
    await cluster.ok('put', 'b', '2');
  });

  it('makes a rolling restart refuse to stop a node that the quorum needs', async () => {
    await cluster.ok('disk', '3', '--stall');
    await cluster.ok('put', 'd', '4');
    await until(
      async () => /has stalled/.test((await cluster.run(['why'])).stdout),
      'why to name the stalled disk',
    );
    const { error } = await cluster.json('restart', '1,2', '--rolling');
    expect(error?.message).toContain('there would be no quorum: node 3 has stalled');
  });

  it('is healed again when chaos ends', async () => {
    const output = await cluster.ok('chaos', '--for', '2500ms', '--seed', '42', '--mix', 'disk');
    expect(output).toMatch(/(stall|delay) the disk of node (\d).*\n.*heal the disk of node \2\n/);
    expect(await cluster.json('disk')).toMatchObject({ faults: [] });
  });

  it('lets a stalled node stop cleanly, and keeps the fault across a restart', async () => {
    await cluster.ok('disk', '2', '--stall');
    await cluster.ok('put', 'c', '3');
    await cluster.ok('stop', '2');
    expect(eventsOf(2).at(-1)).toBe('stopped');
    await cluster.ok('start', '2');
    await until(() => {
      const events = eventsOf(2);
      return events.slice(events.lastIndexOf('stopped')).includes('disk-fault');
    }, 'the new process to log the fault');
    await cluster.ok('disk', 'all', '--stall');
    await cluster.ok('crash', 'all');
    const { error } = await cluster.json('recover', '--timeout', '1s');
    expect(error?.suggestions).toContain('omnikv disk --heal');
  });
});

describe('run/links.json', () => {
  it('is removed with the cluster, and is absent from the one that init creates in its place', async () => {
    await cluster.ok('cut', '1-2');
    await cluster.ok('stop');
    await cluster.ok('init', '--nodes', '3', '--force');
    expect(existsSync(cluster.path('run', 'links.json'))).toBe(false);
    await cluster.ok('cut', '1-2');
    await cluster.ok('destroy', '--yes');
    expect(existsSync(cluster.path('run'))).toBe(false);
  });
});
