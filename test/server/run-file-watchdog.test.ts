/** S12: what vanishes around a node that runs, look by look. */

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { ClusterLayout } from '../../src/core/config/cluster-layout.js';
import { nodeFileSystem as fileSystem } from '../../src/core/platform/node/node-file-system.js';
import { nodeScheduler as scheduler } from '../../src/core/platform/node/node-scheduler.js';
import { RunFileWatchdog } from '../../src/core/server/run-file-watchdog.js';
import { RunDirectory } from '../../src/core/server/run-directory.js';
import { memoryLogger, type LogLine } from '../transport/fixtures.js';

const workingDirectory = process.cwd();
let root: string;
let layout: ClusterLayout;
let keeper: RunFileWatchdog;
let lines: LogLine[];
let ends: string[];
/** Where the node listens: as the keeper has told it. */
let listensAt: string;

beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), 'omnikv-place-')));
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
  keeper.stop();
  process.chdir(workingDirectory);
  rmSync(root, { recursive: true, force: true });
});

function make(): void {
  lines = [];
  ends = [];
  listensAt = layout.socketPath(1);
  const runDirectory = new RunDirectory(layout, 1);
  const identity = { pid: 1, osPid: 4_242, startTime: 17, bootId: 'boot', dirId: 'x' };
  const rest = { dataIdentity: '', startedAt: '', version: '', configDigest: '' };
  runDirectory.writeRunFile({ ...identity, ...rest });
  keeper = new RunFileWatchdog({
    ...{ layout, pid: 1, fileSystem, scheduler, runDirectory },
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

describe('data under a node', () => {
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
  it.each(Object.entries(losses))('that was %s ends it, at the second look', async (_how, lose) => {
    await keeper.look();
    lose();
    await keeper.look();
    expect(ends).toEqual([]);
    await keeper.look();
    expect(ends).toEqual(['OMNIKV_DATA_MISSING']);
  });

  it('that is behind a link a moment later, or moves with its cluster, is still there', async () => {
    renameSync(data(), join(root, 'elsewhere'));
    await keeper.look();
    renameSync(join(root, 'elsewhere'), data());
    await keeper.look();
    renameSync(layout.directory, join(root, 'moved'));
    for (let look = 0; look < 3; look++) await keeper.look();
    expect(ends).toEqual([]);
    expect(existsSync(layout.directory)).toBe(false);
  });
});

describe('files in run/', () => {
  it('are made again: the run file at once, and whatever it says instead is replaced', async () => {
    const before = readFileSync(layout.runFile(1), 'utf8');
    for (const damage of [
      () => writeFileSync(layout.runFile(1), '{}'),
      () => rmSync(layout.runDirectory, { recursive: true }),
    ]) {
      damage();
      await keeper.look();
      expect(readFileSync(layout.runFile(1), 'utf8')).toBe(before);
    }
    expect(lines.map(({ event }) => event)).toEqual(['run-file-restored', 'run-file-restored']);
  });

  it('N2: the file that names the short directory leads the node and its links, and is kept', async () => {
    const point = (directory: string) => {
      writeFileSync(layout.socketPointerFile, `${directory}\n${layout.identity ?? ''}\n`);
    };
    for (const name of ['a', 'b']) {
      point(join(root, name));
      await keeper.look();
      await keeper.look();
      expect([listensAt, keeper.endpointOf(2).path]).toEqual([
        join(root, name, 'node1.sock'),
        join(root, name, 'node2.sock'),
      ]);
    }
    const text = readFileSync(layout.socketPointerFile, 'utf8');
    rmSync(layout.socketPointerFile);
    await keeper.look();
    expect(readFileSync(layout.socketPointerFile, 'utf8')).toBe(text);
    point(join(root, 'missing', 'c'));
    for (let look = 0; look < 4; look++) await keeper.look();
    expect(lines.filter(({ event }) => event === 'place-not-restored')).toHaveLength(1);
    expect(listensAt).toBe(join(root, 'b', 'node1.sock'));
  });

  it('are left alone once it stops', async () => {
    keeper.stop();
    rmSync(layout.runDirectory, { recursive: true });
    await keeper.look();
    expect(existsSync(layout.runDirectory)).toBe(false);
  });
});
