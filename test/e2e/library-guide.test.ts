/**
 * docs/client.md is true: its programs compile, and do what is written beside them.
 */

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { readRoot } from '../style/sources.js';
import { Examples } from '../support/examples.js';
import { TempCluster } from '../support/temp-cluster.js';
import { until } from '../support/until.js';

const programs = [...readRoot('docs/client.md').matchAll(/^```ts\n([^]*?)^```$/gm)].map(
  ([, program = '']) => program,
);
/** Which of them import from a door. */
const importing = (door: string) =>
  [...programs.keys()].filter((at) => programs[at]?.includes(`from '${door}';`));

/** The port that the log's program begins to count at. */
const PORT = '7000';
let examples: Examples;
beforeAll(async () => {
  const port = String((await freePorts()) - 1);
  examples = await Examples.compile(programs.map((program) => program.replace(PORT, port)));
});
afterAll(() => examples.remove());

const promisesOf = (at: number): string => {
  const promised = [...programs[at]!.matchAll(/console\.log\(.*\/\/ (.*)$/gm)];
  expect(promised.length).toBeGreaterThan(0);
  return promised.map(([, line]) => `${line}\n`).join('');
};

describe('programs that end', () => {
  const cluster = new TempCluster();
  beforeAll(async () => {
    await cluster.ok('init', '--nodes', '3');
    await cluster.ok('start');
  });
  afterAll(async () => await cluster.dispose());

  it.each(importing('omnikv/client'))('example %i prints what it promises', async (at) => {
    expect(await examples.run(at, cluster.directory)).toBe(promisesOf(at));
  });

  it.each(importing('omnikv').filter((at) => !programs[at]!.includes(PORT)))(
    'example %i prints what it promises, by a log of its own',
    async (at) => {
      expect(await examples.run(at)).toBe(promisesOf(at));
    },
  );

  it.each(importing('node:test'))('example %i is a test that passes', async (at) => {
    expect(await examples.run(at)).toMatch(/^(?:#|ℹ) pass 1$/m);
  });
});

/** Three free ports in a row. */
async function freePorts(): Promise<number> {
  for (;;) {
    const servers = [createServer(), createServer(), createServer()];
    try {
      servers[0]!.listen(0, '127.0.0.1');
      await once(servers[0]!, 'listening');
      const { port } = servers[0]!.address() as AddressInfo;
      for (const [i, server] of servers.slice(1).entries()) {
        server.listen(port + i + 1, '127.0.0.1');
        await once(server, 'listening');
      }
      return port;
    } catch {
      // One of them was taken: others will do.
    } finally {
      for (const server of servers) server.close();
    }
  }
}

describe('the log over a network of its own', () => {
  const running = new Map<number, { child: ChildProcess; lines: string[] }>();
  it('gives three servers the same orders, and back what a killed one has missed', async () => {
    const server = importing('omnikv').find((at) => programs[at]!.includes(PORT));
    const program = examples.program(server!);
    const start = (pid: number): void => {
      const child = spawn(process.execPath, [program, String(pid)], {
        cwd: examples.project,
        stdio: ['pipe', 'pipe', 'inherit'],
      });
      const lines: string[] = [];
      createInterface(child.stdout).on('line', (line) => lines.push(line));
      running.set(pid, { child, lines });
    };
    const type = (pid: number, line: string) => running.get(pid)!.child.stdin!.write(`${line}\n`);
    const allPrint = async (...expected: readonly string[]) =>
      await until(
        () => [...running.values()].every(({ lines }) => lines.join() === expected.join()),
        () => `${expected.join()}: ${[...running.values()].map(({ lines }) => lines).join(' | ')}`,
      );
    try {
      for (const pid of [1, 2, 3]) start(pid);
      type(1, 'lamp 4500');
      await allPrint('1: lamp 4500');
      type(2, 'chair 9900');
      await allPrint('1: lamp 4500', '2: chair 9900');

      const { child } = running.get(3)!;
      child.kill('SIGKILL');
      await once(child, 'exit');
      running.delete(3);
      type(1, 'table 25000');
      await allPrint('1: lamp 4500', '2: chair 9900', '3: table 25000');
      start(3);
      await allPrint('1: lamp 4500', '2: chair 9900', '3: table 25000');
    } finally {
      for (const { child } of running.values()) {
        child.kill('SIGKILL');
        if (child.exitCode === null && child.signalCode === null) await once(child, 'exit');
      }
    }
  });
});
