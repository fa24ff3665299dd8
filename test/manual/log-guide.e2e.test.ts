/** The complete server of the log's guide, as processes in a project that has installed the package. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import { MAX_UNDECIDED_BYTES } from '../../src/core/base/limits.ts';
import { readRoot, ROOT } from '../style/sources.ts';
import { installInProject, packCopy, runAsUser } from '../support/installed-omnikv.ts';
import { sweep } from '../support/sweep.ts';
import { until } from '../support/until.ts';

/** The first snapshot has 10,000 orders, which makes 10 MB or 100 MB. */
const DETAILS = 'x'.repeat(sweep({ part: 1_000, whole: 10_000 }));
/** No other test uses this loopback address, so none can take the port of a killed server. */
const HOST = '127.0.0.138';
const project = fs.mkdtempSync(join(tmpdir(), 'omnikv-log-guide-'));
const started: Server[] = [];

class Server {
  readonly lines = new Set<string>();
  readonly child;
  readonly closed;
  errors = '';
  orderCount = 0;

  constructor(args: string, cwd = project) {
    this.child = spawn(process.execPath, [join(project, 'server.mts'), ...args.split(' ')], {
      cwd,
    });
    this.closed = once(this.child, 'close');
    createInterface(this.child.stdout).on('line', (line) => {
      this.lines.add(line);
      this.orderCount = Number(/^(?:restored )?(\d+)/.exec(line)?.[1] ?? this.orderCount);
    });
    this.child.stderr.on('data', (bytes) => (this.errors += bytes));
    this.child.stdin.on('error', () => undefined);
    started.push(this);
  }

  type(line: string) {
    this.child.stdin.write(`${line}\n`);
  }

  find(start: string) {
    return [...this.lines].findLast((line) => line.startsWith(start));
  }

  async prints(start: string, meanwhile?: () => void) {
    const isPrinted = () => {
      if (this.find(start) !== undefined) return true;
      meanwhile?.();
      return false;
    };
    await until(isPrinted, () => `"${start}": ${this.errors.slice(-500)}`);
  }

  async hasOrders(count: number) {
    await until(
      () => this.orderCount >= count,
      () => `${count} orders: ${this.errors.slice(-500)}`,
    );
  }

  async kill() {
    this.child.kill('SIGKILL');
    await this.closed;
  }
}

beforeAll(async () => {
  await installInProject(await packCopy(join(project, 'copy')), project);
  fs.symlinkSync(join(ROOT, 'node_modules/@types'), join(project, 'node_modules/@types'));
  const source = readRoot('examples/order-server.mts');
  expect(source).toContain('7000 + id');
  const ports = `[${(await freePorts(5)).join()}][id - 1]`;
  const program = source.replace('7000 + id', ports).replaceAll('127.0.0.1', HOST);
  fs.writeFileSync(join(project, 'server.mts'), program);
  const args =
    '--noEmit --strict --target esnext --module nodenext --types node --skipLibCheck server.mts';
  await runAsUser(
    process.execPath,
    [join(ROOT, 'node_modules/typescript-native/bin/tsc'), ...args.split(' ')],
    project,
  );
}, 600_000);

afterAll(async () => {
  await Promise.all(started.map((server) => server.kill()));
  fs.rmSync(project, { recursive: true, force: true });
});

it('a server that has missed a snapshot and a change of members catches up while the others write', async () => {
  const [one, two, three, four] = [1, 2, 3, 4].map((pid) => new Server(`${pid} create`)) as [
    Server,
    Server,
    Server,
    Server,
  ];
  one.type('lamp 4500');
  for (const server of started) await server.prints('1: lamp');
  await one.kill();
  await three.prints('members 1 3 4', () =>
    [two, three].forEach((server) => server.type('members 1 3 4')),
  );
  let count = 1;
  const write = () => three.type(`order${++count} ${DETAILS}`);
  // A snapshot is not enough, because the log stays for a peer that was heard a few seconds ago.
  const hasCompacted = (pid: number) =>
    !fs.readdirSync(join(project, `orders-${pid}/log`)).some((name) => /-0+\.seg$/.test(name));
  while (count < 10_500 || ![3, 4].every(hasCompacted)) {
    for (let batch = 0; batch < 250; batch++) write();
    await four.prints(`${count}: `);
  }
  await two.kill();

  const elsewhere = new Server('1', join(project, 'copy'));
  await elsewhere.closed;
  expect(elsewhere.errors).toContain('OMNIKV_DATA_MISSING');

  const returned = new Server('1');
  await returned.prints('restored ', () => three.find(`${count}: `) && write());
  await returned.prints('members 1 3 4');
  // The next order needs the vote of the returned server.
  await four.kill();
  write();
  for (const server of [returned, three]) await server.prints(`${count}: `);
  expect(returned.find(`${count}: `)).toBe(three.find(`${count}: `));
  // On a busy machine, the first members may start seconds apart.
  for (const { errors } of started)
    expect(errors).not.toMatch(/omnikv: server \d+: (?!its log is empty)/);
}, 600_000);

it('only a leader with a quorum answers a read', async () => {
  await Promise.all(started.map((server) => server.kill()));
  const directory = fs.mkdtempSync(join(project, 'reads-'));
  const servers = [1, 2, 3].map((pid) => new Server(`${pid} create`, directory));
  servers[0]!.type('lamp 4500');
  for (const server of servers) await server.prints('1: lamp');
  const answering = () => servers.find((server) => server.find('lamp is'));
  await until(() => {
    for (const server of servers) server.type('get lamp');
    return answering() !== undefined;
  }, 'an answer');
  const leader = answering()!;
  expect(leader.find('lamp is')).toBe('lamp is 4500');

  await Promise.all(servers.filter((server) => server !== leader).map((server) => server.kill()));
  leader.type('get desk');
  await leader.prints('desk ');
  expect(leader.find('desk ')).toMatch(/^desk not read: OMNIKV_(NO_QUORUM|NOT_LEADER)$/);
}, 600_000);

it('a long input is decided, and an order that is too large is reported once', async () => {
  await Promise.all(started.map((server) => server.kill()));
  const directory = fs.mkdtempSync(join(project, 'bulk-'));
  const servers = [1, 2, 3].map((pid) => new Server(`${pid} create`, directory));
  const [first] = servers as [Server];
  first.type(`piano ${'x'.repeat(MAX_UNDECIDED_BYTES)}`);
  const count = sweep({ part: 5_000, whole: 100_000 });
  for (let number = 1; number <= count; number++) first.type(`order${number} lamp`);
  for (let step = 2_500; step <= count; step += 2_500)
    for (const server of servers) await server.hasOrders(step);
  // Without its peers, the server cannot have this order decided, and repeats all that still wait.
  await servers[1]!.kill();
  await servers[2]!.kill();
  first.type('desk 1');
  const returned = [2, 3].map((pid) => new Server(`${pid} open`, directory));
  for (const server of [first, ...returned]) await server.hasOrders(count + 1);
  expect(first.errors.match(/bytes exceed the limit/g)).toHaveLength(1);
}, 600_000);

it('a joiner finds the cluster after all its first members have left', async () => {
  await Promise.all(started.map((server) => server.kill()));
  const directory = fs.mkdtempSync(join(project, 'joiner-'));
  const servers = [1, 2, 3, 4].map((pid) => new Server(`${pid} create`, directory));
  const [first, four] = [servers.slice(0, 3), servers[3]!];
  first[0]!.type('lamp 4500');
  await four.prints('1: lamp');
  await four.prints('members 4', () => first.forEach((server) => server.type('members 4')));
  await four.prints('leading');
  await Promise.all(first.map((server) => server.kill()));
  await new Server('5 create 4', directory).prints('1: lamp');
}, 600_000);
