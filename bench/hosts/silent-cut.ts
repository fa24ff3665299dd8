/**
 * How soon writes succeed again after a network has silently dropped all packets for a while. Three
 * nodes and a client run on hosts of their own. One follower is cut off from the other nodes, and
 * the client from all nodes.
 */

import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

import { DEFAULT_ELECTION_TICK_TIMEOUT, TICK_MS } from '../../src/core/base/limits.ts';
import { packagePath } from '../../src/core/base/package-path.ts';
import type { Comparison } from '../harness/comparison.ts';
import { BIN } from '../omnikv/omnikv-system.ts';
import { untilReady } from '../processes.ts';
import { fieldOf } from './clusters.ts';
import { HostNetwork, type IsolatedHost } from './namespaces.ts';

const ELECTION_TIMEOUT_MS = DEFAULT_ELECTION_TICK_TIMEOUT * TICK_MS;
const NODE_HOSTS = ['db1', 'db2', 'db3'];

/** Writes one key after another, and prints the time of each success. */
const WRITER = `
require(process.argv[1]).connect().then(async (kv) => {
  for (;;) {
    await kv.put('k', 'v').then(() => console.log(String(Date.now())), () => {});
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
});`;

export async function measureSilentCut(cutMs: number): Promise<readonly Comparison[]> {
  const network = await HostNetwork.create([...NODE_HOSTS, 'app']);
  try {
    await setUp(network);
    const writers = [
      { where: "on the node's host", successes: startWriter(network.get('db3')) },
      { where: 'by a client that was cut off', successes: startWriter(network.get('app')) },
    ];
    const haveWritten = (sinceMs: number) => {
      return untilReady('the writers', () => {
        return Promise.resolve(writers.every(({ successes }) => (successes.at(-1) ?? 0) > sinceMs));
      });
    };
    await haveWritten(0);
    for (const name of ['db1', 'db2']) network.cut('db3', name);
    for (const name of NODE_HOSTS) network.cut('app', name);
    await sleep(cutMs);
    // Healing takes a few milliseconds, which count towards the result.
    const healedAtMs = Date.now();
    network.heal();
    await haveWritten(healedAtMs);
    return writers.map(({ where, successes }) => {
      const own = successes.find((atMs) => atMs > healedAtMs)! - healedAtMs;
      return {
        what: `first write after a silent cut of ${cutMs / 1_000} s, ${where}`,
        unit: 'ms',
        against: 'an election timeout',
        own,
        other: ELECTION_TIMEOUT_MS,
        goal: { atMost: 3 },
      };
    });
  } finally {
    await network.close();
  }
}

async function setUp(network: HostNetwork): Promise<void> {
  const first = network.get('db1');
  const invite = async (...offer: readonly string[]): Promise<string> => {
    return fieldOf(await omnikv(first, 'invite', ...offer, '--json'), 'invitation');
  };
  for (const name of NODE_HOSTS) {
    const create = name === first.name ? ['init', '--nodes', '1'] : ['join', await invite('node')];
    await omnikv(network.get(name), ...create, '--listen', name);
    await omnikv(network.get(name), 'start');
  }
  await omnikv(network.get('app'), 'join', await invite('writer', 'app'));
}

async function omnikv(host: IsolatedHost, ...args: readonly string[]): Promise<string> {
  const { child } = host.spawn([process.execPath, BIN, ...args], { environment: process.env });
  const [stdout, stderr] = await Promise.all([
    text(child.stdout!),
    text(child.stderr!),
    once(child, 'exit'),
  ]);
  if (child.exitCode === 0) return stdout;
  throw new Error(`omnikv ${args[0]} failed on ${host.name}: ${stdout}${stderr}`);
}

/** Returns the growing list of the times at which its writes succeeded. */
function startWriter(host: IsolatedHost): readonly number[] {
  const successes: number[] = [];
  const command = [process.execPath, '-e', WRITER, packagePath('dist/cjs/client.cjs')];
  const { child } = host.spawn(command, { environment: process.env });
  createInterface(child.stdout!).on('line', (line) => successes.push(Number(line)));
  return successes;
}
