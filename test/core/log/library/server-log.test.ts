/** Z8: the diagnostic log of a server of the library. */

import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { MAX_NODE_LOG_BYTES } from '../../../../src/core/base/limits.ts';
import { MemoryStorage, OmniPaxosConfig, type NodeLogger } from '../../../../src/index.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';
import { Servers } from './servers.ts';

let directory: string;
beforeEach(() => void (directory = testDirectory()));
afterEach(() => {
  vi.restoreAllMocks();
});

const at = (name: string) => join(directory, name);
const loggerOf = (log: NodeLogger['info']) => ({ info: log, warn: log, error: log });

function decideOne(name: string, logger?: NodeLogger, storage = new MemoryStorage<string>()) {
  const options = { configurationId: 1, pid: 7, peers: [], loggerFilePath: at(name) };
  const server = new OmniPaxosConfig(options).build(storage, { logger });
  server.append('secret');
  for (let tick = 0; tick < 5; tick++) server.tick();
  expect(server.readDecided(0).at(-1)).toBe('secret');
  return server;
}

function linesOf(name: string) {
  const lines = fs.readFileSync(at(name), 'utf8').trimEnd().split('\n');
  return lines.map((line) => JSON.parse(line) as { event: string });
}

test.each([
  ['deep/own.log', 'deep/own.log'],
  ['new/', 'new/node7.log'],
  ['.', 'node7.log'],
])('the path %s gives %s, without a turn of the event loop', (path, file) => {
  decideOne(path);
  expect(linesOf(file)).toContainEqual({
    time: expect.any(String) as string,
    level: 'info',
    event: 'became-leader',
    node: 7,
    ballot: 'c1.n1.p0@7',
  });
});

test('entries add nothing to the log, and the program still gets its events', () => {
  const server = decideOne('log');
  const before = fs.readFileSync(at('log'), 'utf8');
  for (let i = 0; i < 1_000; i++) {
    server.append('secret');
    server.tick();
  }
  expect(fs.readFileSync(at('log'), 'utf8')).toBe(before);
  expect(before).not.toContain('secret');
  expect(server.takeEvents().map(({ kind }) => kind)).toContain('becameLeader');
});

test('a recovered server appends to its log', () => {
  const storage = new MemoryStorage<string>();
  decideOne('log', undefined, storage);
  decideOne('log', undefined, storage);
  const events = linesOf('log').map(({ event }) => event);
  expect(events.join()).toMatch(/^started,promised,.*,recovering,promised,/);
});

test('a full file is rotated', () => {
  fs.writeFileSync(at('log'), '');
  fs.truncateSync(at('log'), MAX_NODE_LOG_BYTES);
  decideOne('log');
  expect(fs.statSync(at('log.1')).size).toBe(MAX_NODE_LOG_BYTES);
  expect(linesOf('log')[0]).toMatchObject({ event: 'started' });
});

test('a path that cannot be written gets one warning, and the server runs', () => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  fs.writeFileSync(at('file'), '');
  decideOne('file/logs');
  expect(warn.mock.calls).toEqual([['%s', expect.stringMatching(/logger_file_path .*file.logs/)]]);
});

test('a logger replaces the file, and cannot stop the server by throwing', () => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  decideOne(
    'log',
    loggerOf(() => {
      throw new Error('closed');
    }),
  );
  expect(warn).toHaveBeenCalledOnce();
  expect(fs.readdirSync(directory)).toEqual([]);
});

test('a logger gets the promises of followers, snapshots and changes of members', async () => {
  const lines: string[] = [];
  const logger = loggerOf((event, fields) => lines.push(`${String(fields?.node)} ${event}`));
  const servers = new Servers(
    [1, 2, 3].map(() => new MemoryStorage<object>()),
    { logger },
  );
  const leader = servers.all[0]!;
  leader.tryBecomeLeader();
  leader.append({});
  await servers.run(100);
  leader.compact({ snapshotIdx: 1, layout: 1, sizeBytes: 1, chunkCount: 1, digest: 1 });
  leader.reconfigure({ members: [1, 2] });
  await servers.run(10);
  const expected = ['2 promised', '2 leader-known', '1 log-compacted', '2 configuration-entered'];
  expect(lines).toEqual(expect.arrayContaining(expected));
});
