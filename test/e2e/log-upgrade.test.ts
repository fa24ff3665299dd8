/**
 * The guide's three steps from 0.8.0 to a log with a name and snapshots, and the way back. In between,
 * the named servers go back to 0.9.0, which is the first release with names.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';

import * as current from '../../src/core/index.js';
import { collectWarnings } from '../entry-points/library/programs.js';
import { ROOT } from '../style/sources.js';

type Stage = '0.8.0' | 'upgraded' | 'named' | 'snapshots' | '0.9.0';

const warnings = collectWarnings();
const directory = mkdtempSync(join(tmpdir(), 'omnikv-log-upgrade-'));
const codec = current.jsonCodec<number>();
const servers = new Map<number, Awaited<ReturnType<typeof start>>>();
const released = new Map<Stage, typeof current>();

beforeAll(async () => {
  const { builtCommit, resolveCommit } = await import(
    join(ROOT, 'scripts/support/built-commit.js')
  );
  const load = (commit: string) =>
    import(join(builtCommit(resolveCommit(commit)), 'dist/esm/index.js'));
  released.set('0.8.0', await load('5d88333b')).set('0.9.0', await load('d025f619'));
}, 600_000);
afterAll(async () => {
  for (const { storage } of servers.values()) await storage.close();
  rmSync(directory, { recursive: true });
});

async function start(pid: number, stage: Stage, method: 'create' | 'open') {
  const library = released.get(stage) ?? current;
  const hasSnapshots = stage === 'snapshots' || stage === '0.9.0';
  const logOptions = { sync: 'never', segmentBytes: 65_536 } as const;
  const storage = await library.PersistentStorage[method]<number>({
    path: join(directory, String(pid)),
    logOptions,
  });
  const state: number[] = [];
  const save = () => Buffer.from(JSON.stringify(state));
  const restore = (bytes: Uint8Array) =>
    state.splice(0, Infinity, ...JSON.parse(Buffer.from(bytes).toString()));
  const peers = [1, 2, 3].filter((peer) => peer !== pid);
  const server = new library.OmniPaxosConfig({ configurationId: 1, pid, peers }).build(storage, {
    ...(stage === 'named' && { clusterName: 'shop' }),
    ...(hasSnapshots && {
      clusterName: 'shop',
      snapshots: { save, restore, everyEntries: 2 },
    }),
  });
  const saved = hasSnapshots ? undefined : await storage.loadSnapshot();
  if (saved !== undefined) restore(saved.bytes);
  const apply = () => {
    if (!hasSnapshots) state.push(...server.readDecided(state.length));
    else for (const item of server.takeDecided()) if (item.kind === 'entry') state.push(item.entry);
  };
  return { library, storage, server, state, save, apply, reader: new library.MessageReader(codec) };
}

async function restart(pid: number, stage: Stage) {
  await servers.get(pid)!.storage.close();
  servers.set(pid, await start(pid, stage, 'open'));
}

async function runUntil(isDone: () => boolean) {
  for (let tick = 0; tick < 150 || !isDone(); tick++) {
    for (const { server, storage, library, apply } of servers.values()) {
      server.tick();
      server.durable(await storage.flush());
      apply();
      for (const sent of server.takeOutgoingMessages()) {
        const to = servers.get(sent.to);
        if (to === undefined) continue;
        for (const message of to.reader.push(library.encodeMessage(sent, codec)))
          to.server.handleIncoming(message);
      }
    }
    if (tick % 10 === 0) await sleep(1);
  }
}

it('a cluster of 0.8.0 gets its name and snapshots server by server, and returns with all entries', async () => {
  for (const pid of [1, 2, 3]) servers.set(pid, await start(pid, '0.8.0', 'create'));
  const expected: number[] = [];
  const write = async (pid: number) => {
    await runUntil(() => [...servers.values()].every(({ server }) => server.isSynchronised));
    servers.get(pid)!.server.append(expected.length);
    expected.push(expected.length);
    await runUntil(() =>
      [...servers.values()].every(({ state }) => state.length === expected.length),
    );
    for (const { state } of servers.values()) expect(state).toEqual(expected);
  };
  await write(1);
  for (const { server, storage, save } of servers.values())
    server.compact(await storage.saveSnapshot(1, save()));
  const switchTo = async (stage: Stage) => {
    for (const pid of [1, 2, 3]) {
      await restart(pid, stage);
      await write(pid);
      if (stage === 'snapshots')
        await runUntil(() => servers.get(pid)!.server.getCompactedIdx() > 1);
    }
  };
  /** Server 3 misses entries that the others then compact, so it needs a snapshot of their release. */
  const catchUpAs = async (stage: Stage) => {
    await servers.get(3)!.storage.close();
    servers.delete(3);
    const missedIdx = expected.length;
    await runUntil(() => [1, 2].includes(servers.get(1)!.server.getCurrentLeader()?.pid ?? 3));
    for (let count = 0; count < 4; count++) await write(1);
    await runUntil(() =>
      [...servers.values()].every(({ server }) => server.getCompactedIdx() > missedIdx),
    );
    servers.set(3, await start(3, stage, 'open'));
    await write(3);
  };
  for (const stage of ['upgraded', 'named', 'snapshots'] as const) await switchTo(stage);
  await catchUpAs('0.9.0');
  await switchTo('0.9.0');
  await catchUpAs('snapshots');
  for (const stage of ['snapshots', 'named', 'upgraded', '0.8.0'] as const) await switchTo(stage);
  expect(warnings).toEqual([]);

  // The control: a name before the first step has ended reaches a server of 0.8.0.
  await restart(1, 'named');
  await expect(write(1)).rejects.toMatchObject({ code: 'OMNIKV_PROTOCOL' });
});
