/** Observing a real cluster with status, top and why, while nodes go down and links are cut. */

import { beforeEach, describe, expect, it } from 'vitest';
import { runningCluster } from '../../support/temp-cluster.ts';

const cluster = runningCluster(3);
beforeEach(async () => {
  await cluster.ok('heal');
  await cluster.ok('recover');
  await cluster.ok('wait', '--for', 'synced');
});

/** Retries until the output matches, which may take a few heartbeat rounds. */
async function eventually(args: readonly string[], text: RegExp): Promise<void> {
  const look = async () => (await cluster.run(args)).stdout;
  await expect.poll(look, { timeout: 60_000 }).toMatch(text);
}

async function leader(): Promise<number> {
  return (await cluster.json('leader')).leader as number;
}

describe('top', () => {
  it('reports nodes that go down and return, and the new leader with the reason', async () => {
    const old = await leader();
    const top = cluster.begin('top', '--interval', '100ms');
    await top.printed(new RegExp(`node ${old} leads`));
    await cluster.ok('crash', String(old));
    await top.printed(new RegExp(`node ${old} is down`));
    // One event, or two if a poll fell in between. At first the node may only be unresponsive.
    const why = '(?:is down|does not answer)';
    const atOnce = `node \\d leads in ballot \\d+ after node ${old}, which ${why}`;
    const inSteps = `node ${old} no longer leads: it ${why}[^]*node \\d leads in ballot`;
    await top.printed(new RegExp(`${atOnce}|${inSteps}`));
    await cluster.ok('recover');
    await top.printed(new RegExp(`node ${old} is back`));
    expect(await top.stop('SIGINT')).toBe(0);
  });

  it('reports links that are cut and healed, and exits after --for with a summary', async () => {
    const top = cluster.begin('top', '--interval', '100ms');
    await top.printed(/leads/);
    await cluster.ok('cut', '1>2');
    await top.printed(/link 1>2 cut/);
    await cluster.ok('heal');
    await top.printed(/link 1>2 healed/);
    expect(await top.stop('SIGINT')).toBe(0);
    // Each event is a separate line, and events caused by the cut may still arrive.
    const { stdout } = await cluster.run([
      'top',
      '--for',
      '300ms',
      '--interval',
      '100ms',
      '--json',
    ]);
    const events = stdout.trimEnd().split('\n');
    const answer = JSON.parse(events.pop() ?? '') as object;
    expect(answer).toMatchObject({ ok: true, leader: await leader(), eventCount: events.length });
  });
});

describe('status', () => {
  it('shows the link matrix and the diagnosis if a link is cut, and exits with 3', async () => {
    const lead = await leader();
    const [a, b] = [1, 2, 3].filter((pid) => pid !== lead);
    await cluster.ok('cut', `${a}-${b}`);
    await eventually(['status'], new RegExp(`link ${a}-${b} is cut, and every running node hears`));
    const { status, stdout } = await cluster.run(['status']);
    expect(status).toBe(3);
    expect(stdout).toMatch(/^FROM\\TO/m);
    await cluster.ok('heal');
    await eventually(['status'], /all well/);
  });
});

describe('why', () => {
  it('names the nodes that respond to the leader and follow it', async () => {
    const lead = await leader();
    const lines = await cluster.ok('why');
    expect(lines).toMatch(new RegExp(`^node ${lead} leads in ballot \\d+\n`));
    expect(lines.match(/answers its heartbeats and follows it/g)).toHaveLength(2);
  });

  it('names the smallest remedies, and they work', async () => {
    await cluster.ok('crash', '1,2');
    const why = await cluster.json('why');
    expect(why).toMatchObject({ isStuck: true, down: [1, 2], status: 69 });
    const suggestion = why.error?.suggestions[0] ?? '';
    expect(suggestion).toMatch(/^omnikv recover [12]$/);
    await cluster.ok(...suggestion.split(' ').slice(1));
    await eventually(['why'], /^node \d leads/);
  });

  it('names the links of a cluster that is split into single nodes', async () => {
    await cluster.ok('cut', '1/2/3');
    await eventually(['why'], /^stuck[^]*omnikv heal 1-2/);
    expect((await cluster.run(['why'])).status).toBe(69);
    await cluster.ok('heal', '1-2');
    await eventually(['why'], /^node [12] leads/);
  });
});
