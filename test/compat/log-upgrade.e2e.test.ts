/** Servers of the log library upgrade from the previous release one by one, go back, and upgrade again. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeAll, beforeEach, expect, it } from 'vitest';

import * as current from '../../src/index.ts';
import { collectWarnings } from '../core/log/library/programs.ts';
import { releasedBuild, SUPPORTED_COMMIT } from '../support/released-build.ts';

type Library = typeof current;

const warnings = collectWarnings();
const codec = current.jsonCodec<number>();
const servers = new Map<number, Awaited<ReturnType<typeof start>>>();
let released: Library;
let directory: string;
let isNamed: boolean;

beforeAll(async () => {
  released = await import(join(await releasedBuild(SUPPORTED_COMMIT), 'dist/esm/index.js'));
}, 600_000);
beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), 'omnikv-log-upgrade-'))));
afterEach(async () => {
  for (const { storage } of servers.values()) await storage.close();
  servers.clear();
  rmSync(directory, { recursive: true });
});

async function start(pid: number, library: Library, method: 'create' | 'open') {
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
  const options = isNamed
    ? { clusterName: 'shop', snapshots: { save, restore, everyEntries: 2 } }
    : {};
  const server = new library.OmniPaxosConfig({ configurationId: 1, pid, peers }).build(
    storage,
    options,
  );
  const apply = () => {
    for (const item of server.takeDecided()) if (item.kind === 'entry') state.push(item.entry);
  };
  return { library, storage, server, state, apply, reader: new library.MessageReader(codec) };
}

async function runUntil(isDone: () => boolean, minTicks = 0) {
  for (let tick = 0; tick < minTicks || !isDone(); tick++) {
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

/** An entry that is appended during an election may be lost, so this follows each start and stop. */
async function settle(): Promise<void> {
  await runUntil(() => [...servers.values()].every(({ server }) => server.isSynchronised), 150);
}

it.for([true, false])(
  'no entry is lost or repeated in a mix of both releases (named: %s)',
  async (hasName) => {
    isNamed = hasName;
    for (const pid of [1, 2, 3]) servers.set(pid, await start(pid, released, 'create'));
    const expected: number[] = [];
    const write = async (pid: number) => {
      servers.get(pid)!.server.append(expected.length);
      expected.push(expected.length);
      await runUntil(() =>
        [...servers.values()].every(({ state }) => state.length >= expected.length),
      );
      for (const { state } of servers.values()) expect(state).toEqual(expected);
    };
    const switchTo = async (library: Library) => {
      for (const pid of [1, 2, 3]) {
        await servers.get(pid)!.storage.close();
        servers.set(pid, await start(pid, library, 'open'));
        await settle();
        for (const writer of [1, 2, 3]) await write(writer);
      }
    };
    /** Server 3 misses entries. A named log compacts them, so it needs a snapshot of the others' release. */
    const catchUpAs = async (library: Library) => {
      await servers.get(3)!.storage.close();
      servers.delete(3);
      const missedIdx = expected.length;
      await runUntil(() => [1, 2].includes(servers.get(1)!.server.getCurrentLeader()?.pid ?? 3));
      await settle();
      for (let count = 0; count < 4; count++) await write(1);
      await runUntil(
        () =>
          !isNamed ||
          [...servers.values()].every(({ server }) => server.getCompactedIdx() > missedIdx),
      );
      servers.set(3, await start(3, library, 'open'));
      await settle();
      await write(3);
    };
    await settle();
    await write(1);
    await switchTo(current);
    await catchUpAs(released);
    await switchTo(released);
    await catchUpAs(current);
    await switchTo(current);
    await settle();
    await write(1);
    expect(warnings).toEqual([]);
  },
);
