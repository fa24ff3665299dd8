/** S12: how the watchdog handles files that vanish around a running node, check by check. */

import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { ClusterLayout } from '../../../../src/core/config/cluster-layout.ts';
import { nodeFileSystem as fileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { nodeScheduler as scheduler } from '../../../../src/core/base/platform/node/node-scheduler.ts';
import { RunFileWatchdog } from '../../../../src/core/node/server/run-file-watchdog.ts';
import { RunDirectory } from '../../../../src/core/node/server/run-directory.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';
import { memoryLogger, type LogLine } from '../../transport/fixtures.ts';

const workingDirectory = process.cwd();
let root: string;
let layout: ClusterLayout;
let watchdog: RunFileWatchdog;
let lines: LogLine[];
let ends: string[];
/** The socket path at which the watchdog last told the node to listen. */
let listensAt: string;

beforeEach(() => {
  root = testDirectory();
  const directory = join(root, 'lab');
  layout = new ClusterLayout({ directory, fileSystem });
  for (const path of [layout.configDirectory, layout.nodeDataDirectory(1), layout.runDirectory]) {
    mkdirSync(path, { recursive: true });
  }
  writeFileSync(`${layout.nodeDataDirectory(1)}/IDENTITY`, 'x');
  process.chdir(directory);
  make();
});

afterEach(() => {
  watchdog.stop();
  process.chdir(workingDirectory);
});

function make(): void {
  lines = [];
  ends = [];
  listensAt = layout.socketPath(1);
  const runDirectory = new RunDirectory(layout, 1);
  const identity = { pid: 1, osPid: 4_242, startTime: 17, bootId: 'boot', dirId: 'x' };
  const rest = { dataIdentity: '', startedAt: '', version: '', configDigest: '', ports: [] };
  runDirectory.writeRunFile({ ...identity, ...rest });
  watchdog = new RunFileWatchdog({
    layout,
    pid: 1,
    fileSystem,
    scheduler,
    runDirectory,
    logger: memoryLogger(lines),
    socketServer: {
      isAt: (path) => path === listensAt,
      moveTo: (path) => {
        listensAt = path;
        return Promise.resolve();
      },
    },
    onDataGone: (error) => ends.push(error.code),
  });
}

describe("a running node's data", () => {
  const data = () => layout.nodeDataDirectory(1);
  const losses = {
    removed: () => rmSync(data(), { recursive: true }),
    emptied: () => rmSync(`${data()}/IDENTITY`),
    exchanged: () => {
      renameSync(data(), `${data()}.own`);
      mkdirSync(data());
      writeFileSync(`${data()}/IDENTITY`, 'x');
    },
  };
  it.each(Object.entries(losses))(
    'that was %s stops the node at the second check',
    async (_how, lose) => {
      await watchdog.check();
      lose();
      await watchdog.check();
      expect(ends).toEqual([]);
      await watchdog.check();
      expect(ends).toEqual(['OMNIKV_DATA_MISSING']);
    },
  );

  it('does not count as lost if it reappears by the next check, or moves with its cluster', async () => {
    layout = new ClusterLayout({ directory: layout.directory, fileSystem, isRelative: true });
    make();
    renameSync(data(), join(root, 'elsewhere'));
    await watchdog.check();
    renameSync(join(root, 'elsewhere'), data());
    await watchdog.check();
    renameSync(layout.directory, join(root, 'moved'));
    for (let count = 0; count < 3; count++) await watchdog.check();
    expect(ends).toEqual([]);
    expect(existsSync(layout.directory)).toBe(false);
  });
});

describe('files in run/', () => {
  it('are restored: a missing or altered run file is rewritten at the next check', async () => {
    const before = readFileSync(layout.runFile(1), 'utf8');
    for (const damage of [
      () => writeFileSync(layout.runFile(1), '{}'),
      () => rmSync(layout.runDirectory, { recursive: true }),
    ]) {
      damage();
      await watchdog.check();
      expect(readFileSync(layout.runFile(1), 'utf8')).toBe(before);
    }
    expect(lines.map(({ event }) => event)).toEqual(['run-file-restored', 'run-file-restored']);
  });

  it('N2: the node and its links follow the socket pointer file, which is restored if removed', async () => {
    const point = (directory: string) => {
      writeFileSync(layout.socketPointerFile, `${directory}\n${layout.identity ?? ''}\n`);
    };
    for (const name of ['a', 'b']) {
      point(join(root, name));
      await watchdog.check();
      await watchdog.check();
      expect([listensAt, watchdog.endpointOf(2).path]).toEqual([
        join(root, name, 'node1.sock'),
        join(root, name, 'node2.sock'),
      ]);
    }
    const text = readFileSync(layout.socketPointerFile, 'utf8');
    rmSync(layout.socketPointerFile);
    await watchdog.check();
    expect(readFileSync(layout.socketPointerFile, 'utf8')).toBe(text);
    point(join(root, 'missing', 'c'));
    for (let count = 0; count < 4; count++) await watchdog.check();
    expect(lines.filter(({ event }) => event === 'place-not-restored')).toHaveLength(1);
    expect(listensAt).toBe(join(root, 'b', 'node1.sock'));
  });

  it('are left alone once the watchdog stops', async () => {
    watchdog.stop();
    rmSync(layout.runDirectory, { recursive: true });
    await watchdog.check();
    expect(existsSync(layout.runDirectory)).toBe(false);
  });
});
