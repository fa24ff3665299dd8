/**
 * An omnikv cluster that is created, started and stopped through the command line.
 *
 * The cluster can also come from another built checkout, whose client is then used too.
 */

import { unixEndpoint, type Endpoints } from '../../src/core/base/endpoint.ts';
import toml from '@iarna/toml';
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { RunningNode, System } from '../systems/system.ts';
import { moduleUrl } from './module-url.ts';

const run = promisify(execFile);
export const ROOT = fileURLToPath(new URL('../..', import.meta.url));
export const BIN = join(ROOT, 'bin/run.js');

export interface StatusOfNode {
  readonly pid: number;
  readonly osPid: number;
  readonly role: string;
  readonly appliedIdx: number;
}

type Omnikv = (directory: string, ...args: readonly string[]) => Promise<string>;

/**
 * Runs a checkout's command line. The function returns the command's output, and rejects if it
 * fails.
 */
export function commandOf(rootPath: string): Omnikv {
  return async (directory, ...args) => {
    const binPath = join(rootPath, 'bin/run.js');
    const { stdout } = await run(process.execPath, [binPath, ...args, '--dir', directory]);
    return stdout;
  };
}

export const runOmnikv = commandOf(ROOT);

export async function statusOf(
  directory: string,
  command: Omnikv = runOmnikv,
): Promise<readonly StatusOfNode[]> {
  const answer = JSON.parse(await command(directory, 'status', '--json')) as {
    readonly nodes: readonly StatusOfNode[];
  };
  return answer.nodes;
}

export const omnikv = omnikvOf('omnikv', ROOT);

/** `rootPath` is a checkout that has been built. */
export function omnikvOf(name: string, rootPath: string): System {
  const command = commandOf(rootPath);
  return {
    name,
    durability: "a majority's fdatasync; gets linearizable",
    missing: async () => await Promise.resolve(undefined),
    start: async ({ directory, nodeCount }) => {
      await command(directory, 'init', '--nodes', String(nodeCount));
      await command(directory, 'start');
      const nodeOf = ({ pid, osPid }: StatusOfNode): RunningNode => {
        return { name: `node ${pid}`, osPid, dataPath: join(directory, `data/node${pid}`) };
      };
      const nodes = (await statusOf(directory, command)).map(nodeOf);
      const clientUrl = moduleUrl(
        rootPath,
        'src/core/client/index.ts',
        'core/runtime/client/index.js',
      );
      const { clusterId, sockets } = await nodesOf(directory, nodeCount);
      return {
        address: JSON.stringify({ clientUrl, clusterId, sockets: [...sockets] }),
        nodes,
        leader: async () => {
          const leader = (await statusOf(directory, command)).find(({ role }) => role === 'leader');
          return leader === undefined ? undefined : nodeOf(leader);
        },
        stop: async () => {
          await command(directory, 'stop');
        },
      };
    },
  };
}

interface ClusterAddress {
  readonly clusterId: string;
  readonly sockets: ReadonlyMap<number, string>;
  readonly nodes: Endpoints;
}

/** A run's directory has a short path, so the sockets are in their default location. */
export async function nodesOf(directory: string, nodeCount: number): Promise<ClusterAddress> {
  const marker = toml.parse(await readFile(join(directory, 'config/cluster.toml'), 'utf8'));
  const sockets = Array.from({ length: nodeCount }, (_, i) => {
    return [i + 1, join(directory, `run/node${i + 1}.sock`)] as const;
  });
  const nodes = new Map(sockets.map(([pid, path]) => [pid, () => unixEndpoint(path)]));
  return { clusterId: marker.cluster_id as string, sockets: new Map(sockets), nodes };
}
