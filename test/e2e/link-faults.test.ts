/**
 * The commands that break links, on three real nodes: what they write, say and refuse. That frames
 * really stop is tested where the transport is.
 */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { parseLinksFile } from '../../src/core/config/links-file.js';
import { TempCluster } from '../support/temp-cluster.js';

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

beforeEach(async () => {
  await cluster.ok('heal');
  await cluster.ok('wait', '--for', 'synced', '--timeout', '30s');
});

function links(): string {
  const { faults } = parseLinksFile(readFileSync(cluster.path('run', 'links.json')));
  return faults
    .map(({ from, to, fault }) => `${from}>${to}${fault.isCut ? '' : ' open'}`)
    .join(' ');
}

/** Links that were just healed may still change who leads. */
async function leader(): Promise<number> {
  return await vi.waitFor(async () => {
    const { leader: pid } = await cluster.json('status');
    expect(pid).not.toBeNull();
    return Number(pid);
  }, 60_000);
}

/** What node `from` says of itself. */
async function isCutBy(from: number, to: number): Promise<boolean | undefined> {
  const { nodes } = await cluster.json('status');
  const node = (nodes as NodeJson[]).find(({ pid }) => pid === from);
  return node?.links[String(to)]?.fault?.isCut;
}

describe('cut and heal', () => {
  it('U7: a cut stands in run/links.json, and heal takes it away, as often as it is said', async () => {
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

  it('names nodes by their roles; wait knows at once that such a leader leads no more', async () => {
    await cluster.ok('cut', 'leader>followers');
    const cutOff = Number(links()[0]);
    const others = [1, 2, 3].filter((other) => other !== cutOff);
    expect(links()).toBe(others.map((other) => `${cutOff}>${other}`).join(' '));
    await cluster.ok('wait', '--for', 'leader');
    expect(await leader()).not.toBe(cutOff);
  });

  it('outlives crash and recover of the nodes', async () => {
    await cluster.ok('cut', '1>3');
    await cluster.ok('crash', '1', '3');
    expect(links()).toBe('1>3');
    expect(await cluster.ok('cut', '3>1')).toBe('node 3 > node 1: cut');
    await cluster.ok('recover');
    expect(links()).toBe('1>3 3>1');
  });

  it('expires by itself, and is gone from the file with the next command', async () => {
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

  it('works over a file that somebody damaged', async () => {
    writeFileSync(cluster.path('run', 'links.json'), '{"faults":[{"from":1');
    await cluster.ok('cut', '1>2');
    expect(links()).toBe('1>2');
  });

  it('names a node that is paused and has not heard of it; resume tells the node', async () => {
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
  it('cut takes all links of a node, and all between groups', async () => {
    expect(await cluster.ok('cut', '2-others', '--for', '30s')).toMatch(
      /^node 1 - node 2: cut, heals in 30 s\nnode 2 - node 3: cut, heals in 30 s$/,
    );
    await cluster.ok('heal');
    await cluster.ok('cut', '1,2/3');
    expect(links()).toBe('1>3 2>3 3>1 3>2');
  });

  it('link makes slow and lossy, keeps a cut, and is replaced by the next one', async () => {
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
  it('says whom it chose and why, and heal undoes it', async () => {
    await leader();
    const text = await cluster.ok('scenario', 'chained');
    // Who leads now: on a busy machine that may be another one than a moment ago.
    const chosen = /leader: node (\d) \(serves now; loses only its link to node (\d)/.exec(text);
    const [, pid, last] = chosen ?? [];
    expect(last).toBe(pid === '3' ? '2' : '3');
    expect(text).toContain(`cut-off: node ${last} (`);
    expect(links().split(' ')).toHaveLength(2);
    const restored = await cluster.json('heal');
    expect(restored).toMatchObject({ faults: [] });
    expect(restored.changed).toHaveLength(2);
  });

  it('constrained takes everything from the leader, and leaves the rest to the hub', async () => {
    await leader();
    await cluster.ok('link', 'all-all', '--delay', '1ms');
    const answer = await cluster.json('scenario', 'constrained', '--for', '1m');
    // Who leads now: on a busy machine that may be another one than a moment ago.
    expect(answer.roles).toMatchObject([{ role: 'leader' }, { role: 'hub' }]);
    const [{ pid } = { pid: 0 }] = answer.roles as readonly { readonly pid: number }[];
    const isOfLeader = (link: string) => link.split('>').includes(String(pid));
    expect(links().split(' ').every(isOfLeader)).toBe(true);
    expect(links().split(' ')).toHaveLength(4);
  });
});

describe('bad input', () => {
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

  it('a scenario begins with a whole cluster', async () => {
    await cluster.ok('crash', '2');
    const refused = await cluster.json('scenario', 'chained');
    expect(refused.error?.code).toBe('OMNIKV_NODE_DOWN');
    expect(refused.error?.suggestions).toEqual(['omnikv recover 2']);
    await cluster.ok('recover');
  });
});

describe('the file', () => {
  it('goes with the cluster, and is not there in the one that init makes in its place', async () => {
    await cluster.ok('cut', '1-2');
    await cluster.ok('stop');
    await cluster.ok('init', '--nodes', '3', '--force');
    expect(existsSync(cluster.path('run', 'links.json'))).toBe(false);
    await cluster.ok('cut', '1-2');
    await cluster.ok('destroy', '--yes');
    expect(existsSync(cluster.path('run'))).toBe(false);
  });
});
