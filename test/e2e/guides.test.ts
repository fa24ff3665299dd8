/**
 * The examples of the guides compile and do what their pages say.
 */

import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { codeBlocks, consoleExamples, expectExample } from '../support/console-examples.js';
import { Examples } from '../support/examples.js';
import { TempCluster } from '../support/temp-cluster.js';
import { until } from '../support/until.js';

/** These pages share one cluster, which the first creates and the later ones change. */
const COMMAND_PAGES = [
  'start/getting-started',
  'node/command-line',
  'redis/moving',
  'reference/configuration',
  'operate/back-up-and-restore',
  'operate/members',
  'operate/capacity',
];
const PROGRAM_PAGES = [
  'README.md',
  'docs/node/client.md',
  'docs/node/testing.md',
  'docs/embed/state-machines.md',
  'docs/embed/replicated-log.md',
];

const HAS_REDIS_CLI = spawnSync('redis-cli', ['--version']).status === 0;

/** The TCP server of the replicated log listens on the three ports after this one. */
const PORT = '7000';

const programs = PROGRAM_PAGES.flatMap((page) =>
  // The README's JavaScript needs BullMQ, so test/redis-clients runs it.
  codeBlocks(page, page === 'README.md' ? 'ts' : 'ts|js').map((source, index) => ({
    page,
    number: index + 1,
    source,
  })),
).map((program, at) => ({ ...program, at }));
const isServer = ({ source }: { readonly source: string }) => source.includes(PORT);

let examples: Examples;
beforeAll(async () => {
  const port = String((await freePorts()) - 1);
  examples = await Examples.compile(programs.map(({ source }) => source.replace(PORT, port)));
});
afterAll(() => examples.remove());

describe('on one cluster', () => {
  const cluster = new TempCluster();
  afterAll(async () => await cluster.dispose());

  describe.each(COMMAND_PAGES)('docs/%s.md', (name) => {
    it.for(consoleExamples(`docs/${name}.md`))('$command', async (example, { skip }) => {
      skip(!HAS_REDIS_CLI && example.command.startsWith('redis-cli'), 'needs redis-tools');
      await expectExample(cluster, example);
    });
  });

  describe('programs', () => {
    beforeAll(async () => void (await cluster.ok('wait', '--for', 'leader')));

    it.each(programs.filter((program) => !isServer(program)))(
      'example $number of $page passes, or prints what its comments say',
      async ({ source, at }) => {
        const stdout = await examples.run(at, cluster.directory);
        if (source.includes("from 'node:test'")) {
          expect(stdout).toMatch(/^(?:#|ℹ) pass 1$/m);
          return;
        }
        const comments = [...source.matchAll(/console\.log\(.*\/\/ (.*)$/gm)];
        expect(comments.length).toBeGreaterThan(0);
        expect(stdout).toBe(comments.map(([, line]) => `${line}\n`).join(''));
      },
    );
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
      // One of the ports is in use, so try others.
    } finally {
      for (const server of servers) server.close();
    }
  }
}

describe('the TCP server of docs/embed/replicated-log.md', () => {
  const running = new Map<number, { child: ChildProcess; lines: string[] }>();
  it('gives three servers the same orders, including those that a killed one missed', async () => {
    const program = examples.program(programs.findIndex(isServer));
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
