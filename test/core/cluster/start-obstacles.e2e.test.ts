/**
 * Crosses the obstacles to a start with clusters of one, two and three nodes, and compares each exit
 * status of `start`, `recover` and `restart` with the processes that really run.
 */

import { once } from 'node:events';
import {
  chmodSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { processesOf } from '../../../scripts/support/processes.js';
import { IS_WHOLE_SWEEP } from '../../support/sweep.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

type Undo = () => void;

interface Obstacle {
  readonly name: string;
  readonly status: number;
  /** What the error must say. */
  readonly cause: RegExp;
  /** Whether a running node keeps running with it, so that only a restart would meet it. */
  readonly isLatent: boolean;
  /** Whether it keeps the other nodes of the same command from starting too. */
  readonly blocksAll?: true;
  readonly place: (cluster: TempCluster, pid: number) => Undo | Promise<Undo>;
}

function move(from: string, to: string): Undo {
  renameSync(from, to);
  return () => renameSync(to, from);
}

function edit(path: string, change: (bytes: Buffer) => Buffer | string): Undo {
  const original = readFileSync(path);
  writeFileSync(path, change(Buffer.from(original)));
  return () => writeFileSync(path, original);
}

function set(cluster: TempCluster, pid: number, line: RegExp, setting: string): Undo {
  return edit(cluster.path(`config/node${pid}.toml`), (bytes) => {
    expect(bytes.toString()).toMatch(line);
    return bytes.toString().replace(line, setting);
  });
}

const OBSTACLES: readonly Obstacle[] = [
  {
    name: 'a missing data directory',
    status: 65,
    cause: /is gone/,
    isLatent: false,
    place: (cluster, pid) => move(cluster.path(`data/node${pid}`), cluster.path(`away${pid}`)),
  },
  {
    name: 'a disk that cannot be read',
    status: 74,
    cause: /ELOOP/,
    isLatent: false,
    place(cluster, pid) {
      // Permissions would not stop root, so a link leads to itself.
      const data = cluster.path(`data/node${pid}`);
      const undo = move(data, cluster.path(`away${pid}`));
      symlinkSync(data, data);
      return () => {
        unlinkSync(data);
        undo();
      };
    },
  },
  {
    name: 'a damaged log',
    status: 65,
    cause: /\.seg/,
    isLatent: false,
    place(cluster, pid) {
      const log = cluster.path(`data/node${pid}/log`);
      const first = readdirSync(log).find((name) => name.endsWith('.seg'))!;
      return edit(`${log}/${first}`, (bytes) => bytes.fill('X', 20, 28));
    },
  },
  {
    name: 'a damaged list of members',
    status: 65,
    cause: /members\.json/,
    // A running node writes this file again within a second (D50), and can then restart.
    isLatent: false,
    place: (cluster, pid) => edit(cluster.path(`data/node${pid}/members.json`), () => '{'),
  },
  {
    name: 'data that others may write',
    status: 78,
    cause: /others may write/,
    isLatent: true,
    place(cluster, pid) {
      chmodSync(cluster.path(`data/node${pid}`), 0o777);
      return () => chmodSync(cluster.path(`data/node${pid}`), 0o700);
    },
  },
  {
    name: 'a log file that cannot be created',
    status: 74,
    cause: /place\d/,
    isLatent: true,
    place(cluster, pid) {
      // Permissions would not stop root, so a file is in the way.
      writeFileSync(cluster.path(`place${pid}`), '');
      const undo = set(cluster, pid, /^logger_file.*/m, `logger_file_path = "place${pid}/logs/"`);
      return () => {
        undo();
        rmSync(cluster.path(`place${pid}`));
      };
    },
  },
  {
    name: 'a port that another program has',
    status: 73,
    cause: /the port is in use/,
    isLatent: true,
    async place(cluster, pid) {
      const server = createServer().unref();
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const { port } = server.address() as AddressInfo;
      const undo = set(cluster, pid, /^# listen = "127.*/m, `listen = "127.0.0.1:${port}"`);
      return () => {
        undo();
        server.close();
      };
    },
  },
  {
    name: 'a mistyped setting',
    status: 78,
    cause: /tick_sm/,
    isLatent: true,
    blocksAll: true,
    place: (cluster, pid) => set(cluster, pid, /^# tick_ms.*/m, 'tick_sm = 10'),
  },
];

/** `[nodes, blocked nodes]`. These leave no node, half of the nodes, a majority and a minority. */
const SHAPES: readonly (readonly [number, number[]])[] = [
  [1, [1]],
  [2, IS_WHOLE_SWEEP ? [1, 2] : [1]],
  [3, IS_WHOLE_SWEEP ? [1, 2, 3] : [1, 2]],
];

describe.each(SHAPES)('of %i nodes', (nodeCount, blockedCounts) => {
  const all = Array.from({ length: nodeCount }, (_, at) => at + 1);
  let cluster: TempCluster;

  beforeAll(async () => {
    cluster = new TempCluster();
    await cluster.ok('init', '--nodes', `${nodeCount}`);
  });
  afterAll(() => cluster.dispose());

  /** Asks the operating system, and not omnikv. */
  function running(): number[] {
    return processesOf(cluster.root)
      .flatMap(({ command }) => /server\/main.* --node (\d+)/.exec(command)?.[1] ?? [])
      .map(Number)
      .sort((a, b) => a - b);
  }

  it('without an obstacle each command succeeds, even if it leaves no quorum', async () => {
    await cluster.ok('start', '1');
    expect(running()).toEqual([1]);
    await cluster.ok('recover');
    await cluster.ok('put', 'key', '5');
    const before = cluster.livingProcesses();
    await cluster.ok('restart');
    expect(running()).toEqual(all);
    expect(cluster.livingProcesses().filter((osPid) => before.includes(osPid))).toEqual([]);
  });

  describe.each(blockedCounts)('%i blocked', (blockedCount) => {
    const [blocked, free] = [all.slice(0, blockedCount), all.slice(blockedCount)];

    async function place(obstacle: Obstacle): Promise<void> {
      for (const pid of blocked) onTestFinished(await obstacle.place(cluster, pid));
    }

    async function expectFailure(obstacle: Obstacle, ...words: string[]): Promise<void> {
      const { status, error } = await cluster.json(...words);
      expect(status, `${words.join(' ')}: ${error?.message}`).toBe(obstacle.status);
      expect(error?.message).toMatch(obstacle.cause);
      for (const pid of blocked) expect(error?.message).toMatch(new RegExp(`node ?${pid}\\b`));
    }

    async function expectNoneStopped(obstacle: Obstacle, ...words: string[]): Promise<void> {
      const before = cluster.livingProcesses();
      await expectFailure(obstacle, ...words);
      expect(cluster.livingProcesses(), words.join(' ')).toEqual(before);
    }

    const latent = OBSTACLES.filter(({ isLatent }) => isLatent);
    it.each(latent)('$name keeps a restart from stopping any node', async (obstacle) => {
      await cluster.ok('start');
      await place(obstacle);
      await expectNoneStopped(obstacle, 'restart');
      await expectNoneStopped(obstacle, 'restart', '--rolling');
    });

    /**
     * The free nodes that are down before a command. If half or most of the nodes are free, `start`
     * and `recover` take turns to start one of them, because each start of a node costs CPU time.
     */
    function downBefore(command: string, obstacle: Obstacle): number[] {
      if (obstacle.blocksAll || free.length < blocked.length) return free;
      const turn = (OBSTACLES.indexOf(obstacle) + nodeCount) % 2 === 0 ? 'start' : 'recover';
      return command === turn ? free.slice(0, 1) : [];
    }

    it.each(OBSTACLES)('$name fails each command, and costs no other node', async (obstacle) => {
      await cluster.ok('crash', blocked.join());
      await place(obstacle);
      for (const command of ['start', 'recover']) {
        const down = downBefore(command, obstacle);
        if (down.length > 0) await cluster.ok('crash', down.join());
        await expectFailure(obstacle, command);
        expect(running(), command).toEqual(obstacle.blocksAll ? [] : free);
      }
      await expectNoneStopped(obstacle, 'restart');
    });

    it('all nodes start with their data once the obstacles are gone', async () => {
      await cluster.ok('start');
      expect(running()).toEqual(all);
      expect(await cluster.ok('get', 'key')).toBe('5');
    });
  });
});
