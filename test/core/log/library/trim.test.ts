import { afterEach, expect, it } from 'vitest';

import { collectWarnings, Programs, TIMEOUT } from './programs.ts';

const warnings = collectWarnings();
afterEach(() => expect(warnings).toEqual([]));

async function trimmedAt(count: number) {
  const cluster = await Programs.three();
  await cluster.settle(count);
  for (const { server } of cluster.running) expect(server.trim()).toBe(count);
  await cluster.run(TIMEOUT);
  return cluster;
}

it('trim names the members that are behind, and works once they have caught up', async () => {
  const cluster = await trimmedAt(5);
  cluster.kill(1);
  await cluster.settle(5);
  const { server } = cluster.at(2);
  expect(() => server.trim(8)).toThrow(/: server 1 has confirmed 5$/);
  expect(server.trim()).toBe(5);
  cluster.restart(1);
  await cluster.settle(0);
  server.trim(8);
  await cluster.run(TIMEOUT);
  expect([2, 3].map((pid) => cluster.at(pid).server.getCompactedIdx())).toEqual([8, 5]);
});

it('trim keeps what its own program has not read', async () => {
  const cluster = await trimmedAt(5);
  cluster.at(2).isReading = false;
  await cluster.settle(5);
  expect(() => cluster.at(2).server.trim(6)).toThrow('server 2 has read 5');
});

it('a member that crashes right after the earliest trim misses nothing (Z13)', async () => {
  const cluster = await Programs.three();
  await cluster.write(5);
  await cluster.until(() => cluster.at(3).server.trim() === 5);
  expect(cluster.restart(1).server.getDecidedIdx()).toBe(5);
});

it('an active joiner holds back a trim, and a dead one does not', async () => {
  const cluster = await Programs.three();
  cluster.route = ({ to, body }) => (to === 4 && body.kind === 'decidedEntries' ? [] : [0]);
  cluster.start(4);
  await cluster.settle(5);
  expect(() => cluster.at(1).server.trim(5)).toThrow('server 4 has confirmed 0');
  expect(() => cluster.at(4).server.trim()).toThrow('not a member');
  cluster.kill(4);
  await cluster.settle(0);
  expect(cluster.at(1).server.trim(5)).toBe(5);
});

it.each([
  [{ acceptsGaps: true }, ['trimmed 5', 'entry 6', 'entry 7']],
  [{ fromIdx: 6 }, ['entry 7']],
])('takeDecided throws at a gap, unless it gets %o', async (options, expected) => {
  const cluster = await trimmedAt(5);
  const programs = [cluster.start(4), cluster.restart(1)];
  for (const program of programs) program.isReading = false;
  await cluster.settle(2);
  for (const { server } of programs) {
    expect(() => [...server.takeDecided()]).toThrow('entries 0 to 4 were trimmed');
    const items = [...server.takeDecided(options), ...server.takeDecided(options)];
    expect(items.map(({ kind, nextIdx }) => `${kind} ${nextIdx}`)).toEqual(expected);
  }
});

it('a member that was removed while it was down learns of that from a trim', async () => {
  const cluster = await trimmedAt(5);
  cluster.kill(1);
  await cluster.reconfigure([2, 3]);
  await cluster.settle(5);
  for (const { server } of cluster.running) server.trim(11);
  await cluster.run(TIMEOUT);
  const { server } = cluster.restart(1);
  await cluster.caughtUp(1);
  expect(server.getConfiguration()?.members).toEqual([2, 3]);
});

it('a delayed request does not make a member skip entries (Z13)', async () => {
  const cluster = await Programs.three();
  await cluster.settle(5);
  cluster.route = ({ to, body }) => (to === 1 && 'entries' in body ? [] : [0]);
  await cluster.settle(5);
  await cluster.reconfigure([1, 2, 3]);
  const { server } = cluster.at(3);
  expect(server.trim()).toBe(5);
  await cluster.run(TIMEOUT);
  server.handleIncoming({
    configurationId: 1,
    from: 1,
    to: 3,
    body: { kind: 'decidedRequest', fromIdx: 2 },
    header: { runId: 1 },
  });
  await cluster.run(5 * TIMEOUT);
  cluster.route = () => [0];
  await cluster.caughtUp(1);
  expect(cluster.at(1).gapIdx).toBe(0);
});

it('trim rejects a wrong index, a server without a name, and a log with a snapshot', async () => {
  const cluster = await Programs.three({ everyEntries: 2 });
  await cluster.settle(5);
  expect(() =>
    cluster.restart(1, { everyEntries: undefined, clusterName: undefined }).server.trim(),
  ).toThrow('clusterName');
  const { server } = cluster.restart(2, { everyEntries: undefined });
  expect(() => server.trim(-1)).toThrow('integer');
  server.trim();
  await cluster.run(TIMEOUT);
  expect(() => server.trim()).toThrow('would discard the snapshot');
});

it('a trim keeps its stored format', async () => {
  const { bytes } = (await trimmedAt(5)).at(1).disk.files.get(5)!;
  expect(Buffer.from(bytes).toString('latin1')).toBe('\xffomnikv trimmed log{}');
});

it('a joiner gets every entry after a trim, also those before a change of members (Z12, Z13)', async () => {
  const cluster = await trimmedAt(2);
  for (let change = 0; change < 2; change++) {
    await cluster.reconfigure([1, 2, 3]);
    await cluster.settle(3);
  }
  for (const { server } of cluster.running) server.trim(4);
  await cluster.run(TIMEOUT);
  for (const pid of [1, 2, 3]) cluster.restart(pid);
  const joiner = cluster.start(4);
  await cluster.until(() => joiner.installCount);
  expect(joiner.server.getConfiguration()).toMatchObject({ configurationId: 2, sinceIdx: 3 });
  await cluster.caughtUp(4);
  expect([joiner.gapIdx, joiner.server.getConfiguration()?.configurationId]).toEqual([4, 3]);
});

it('a restarted member does not trim past a joiner that it has not heard yet', async () => {
  const cluster = await Programs.three();
  cluster.route = ({ from, to, body }) =>
    to === 4 && body.kind === 'decidedEntries' ? [] : [from === 4 ? TIMEOUT : 0];
  cluster.start(4);
  await cluster.settle(5);
  const { server } = cluster.restart(1);
  expect(() => server.trim(5)).toThrow('has just restarted');
  for (let tick = 0; tick < 10 * TIMEOUT; tick++) {
    await cluster.run(1);
    expect(server.trim()).toBe(0);
  }
});
