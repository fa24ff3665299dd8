/**
 * Segments are damaged under running nodes of `omnikv run --members`, while a client writes. One damaged
 * node costs no outage and no operator. With more, the printed advice saves every acknowledged write (M32).
 */

import {
  closeSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { connect } from '../../../src/client.ts';
import { Prng } from '../../../src/lab/simulator/base/prng.ts';
import { DamagedHosts, HOSTS } from '../../support/damaged-hosts.ts';
import { sweep } from '../../support/sweep.ts';
import { pace, until } from '../../support/until.ts';

vi.setConfig({ testTimeout: 600_000 });

const SEEDS = Array.from({ length: sweep({ part: 1, whole: 5 }) }, (_, seed) => seed);
const MARKER = 'these bytes will go bad';

class Drill {
  readonly hosts = new DamagedHosts();
  readonly acknowledged: string[] = [];
  readonly prng: Prng;
  /** Ends the client's writes. */
  stopWriting = (): Promise<void> => Promise.resolve();

  constructor(seed: string) {
    this.prng = new Prng(seed);
  }

  static async form(seed: string): Promise<Drill> {
    const drill = new Drill(seed);
    onTestFinished(() => drill.stopWriting().finally(() => drill.hosts.dispose()));
    await drill.hosts.form();
    // The log rewrites its last block with each record, which would heal a cut segment of one block.
    expect(await drill.ask(0, 'put', 'padding', 'v'.repeat(5_000))).toMatchObject({ status: 0 });
    return drill;
  }

  ask(host: number, ...words: readonly string[]) {
    return this.hosts.root.run([...words, '--dir', this.hosts.directoryOf(host)]);
  }

  node(host: number) {
    return this.hosts.running.get(host)!;
  }

  /** The client has a directory of its own, because a replacement moves a host's files. */
  async startWriting(): Promise<void> {
    const { root } = this.hosts;
    const { stdout } = await this.ask(0, 'invite', 'writer', 'drill', '--json');
    const { invitation } = JSON.parse(stdout) as { invitation: string };
    await root.ok('join', invitation, '--dir', 'client');
    const kv = await connect({ dir: root.path('client'), deadlineMs: 3_000 });
    const done = new AbortController();
    const load = (async () => {
      for (let count = 0; !done.signal.aborted; count++) {
        const key = `key${count}`;
        await kv.put(key, 'value').then(() => this.acknowledged.push(key), pace);
        await pace();
      }
    })().finally(() => kv.close());
    this.stopWriting = () => (done.abort(), load);
    await this.moreWrites();
  }

  async moreWrites(): Promise<void> {
    const count = this.acknowledged.length + this.prng.int(5, 20);
    await until(() => this.acknowledged.length >= count, 'further writes');
  }

  /** The hosts in a random order, with the leader's first or last. */
  async order(first: 'leader' | 'follower'): Promise<readonly number[]> {
    const leads = async (host: number) =>
      /^omnikv_is_leader 1$/m.test((await this.node(host).fetch('/metrics')).text);
    const leader = await until(async () => {
      const roles = await Promise.all(HOSTS.map(leads));
      return HOSTS.find((host) => roles[host]);
    }, 'a leader');
    const followers = this.prng.shuffle(HOSTS.filter((host) => host !== leader));
    return first === 'leader' ? [leader, ...followers] : [...followers, leader];
  }

  segments(host: number): readonly string[] {
    const log = join(this.hosts.dataOf(host), 'log');
    return readdirSync(log).flatMap((name) => (name.endsWith('.seg') ? join(log, name) : []));
  }

  cut(host: number): void {
    for (const path of this.segments(host)) truncateSync(path, this.prng.pick([0, 64]));
  }

  /** Only a read of that old entry notices this. */
  rot(host: number): void {
    const path = this.segments(host).find((each) => readFileSync(each).includes(MARKER))!;
    const at = readFileSync(path).indexOf(MARKER);
    overwrite(path, at, 'X');
  }

  /** Returns the events from before and after the node has started again in its process. */
  async untilReplaced(host: number): Promise<readonly string[]> {
    const node = this.node(host);
    await node.logged('memory-given-up');
    await node.logged('replaced-itself');
    await node.readiness(200);
    return node.lines.map(({ event }) => String(event));
  }

  async expectAllWrites(host: number): Promise<void> {
    await this.stopWriting();
    const { stdout } = await this.ask(host, 'scan');
    const keys = new Set(stdout.split('\n').map((line) => line.split('\t')[0]));
    expect(this.acknowledged.filter((key) => !keys.has(key))).toEqual([]);
  }

  /** Does what `why` prints on that host, and returns its words. */
  async followAdvice(host: number): Promise<string> {
    const { hosts } = this;
    await this.stopWriting();
    let said = '';
    const advised = await until(
      async () => {
        const { stdout, stderr } = await this.ask(host, 'why');
        said = stdout + stderr;
        return /(backup saved\S+)$.*?(restore saved.*?)$/ms.exec(said) ?? undefined;
      },
      () => `a restore in:\n${said}`,
    );
    const run = async (line: string) =>
      expect(await this.ask(host, ...line.split(' '))).toMatchObject({ status: 0 });
    await run(advised[1]!);
    await hosts.stop(...HOSTS);
    await run(advised[2]!);
    for (const other of HOSTS.filter((each) => each !== host))
      renameSync(hosts.directoryOf(other), hosts.root.path(`aside${other}`));
    for (const each of HOSTS) hosts.start(each);
    await hosts.allReady();
    return said.replaceAll(/\s+/g, ' ');
  }
}

describe.each(SEEDS)('seed %i', (seed) => {
  it.each(['leader', 'follower'] as const)(
    'a damaged %s replaces itself, and the cluster survives a failure again',
    async (role) => {
      const drill = await Drill.form(`one ${role} ${seed}`);
      await drill.startWriting();
      const [damaged, lost] = await drill.order(role);
      drill.cut(damaged!);
      await drill.moreWrites();
      const events = await drill.untilReplaced(damaged!);
      const steps = ['node-withdrawn', 'memory-given-up', 'replaced-itself'];
      expect(events.filter((event) => steps.includes(event))).toEqual(steps);
      expect(await drill.node(damaged!).logged('replaced-itself')).toMatchObject({ node: 4 });
      await drill.hosts.stop(lost!);
      await drill.moreWrites();
      if (role === 'follower') await secondDamageWaits(drill, damaged!, lost!);
      else await drill.expectAllWrites(damaged!);
    },
  );

  it('two nodes that are damaged at once keep their memory, and the advice saves it', async () => {
    const drill = await Drill.form(`two ${seed}`);
    await drill.startWriting();
    const [first, second, intact] = await drill.order('follower');
    for (const host of [first!, second!]) drill.cut(host);
    for (const host of [first!, second!]) {
      const node = drill.node(host);
      await until(async () => (await node.readiness(503)).includes('no other leader'), 'a wait');
      expect((await node.fetch('/livez')).status).toBe(200);
      expect(node.stderr).not.toContain('node-withdrawn');
    }
    // On a busy machine an election may have begun, which damaged nodes can never finish.
    const report = async () => {
      const { stdout, stderr } = await drill.ask(intact!, 'status');
      return (stdout + stderr).replaceAll(/\s+/g, ' ');
    };
    expect(await report()).toMatch(/writes wait|no leader/);

    // Without an undamaged member, a load balancer needs these nodes for as long as they serve reads.
    drill.cut(intact!);
    await drill.node(intact!).logged('storage.fileDamaged');
    await until(async () => {
      const answers = await Promise.all(HOSTS.map((host) => drill.node(host).fetch('/readyz')));
      if (answers.some(({ text }) => text.includes('data is damaged'))) return false;
      return (
        answers.every(({ status }) => status === 200) || (await report()).includes('no leader')
      );
    }, 'the nodes to be ready');
    await drill.followAdvice(first!);
    await drill.expectAllWrites(second!);
  });

  it('a node that is damaged during the replacement of another one loses no write', async () => {
    const drill = await Drill.form(`in turn ${seed}`);
    await drill.startWriting();
    const [first, second, intact] = await drill.order(drill.prng.pick(['leader', 'follower']));
    drill.cut(first!);
    await drill.node(first!).logged('node-withdrawn');
    // The pause keeps the replacement from ending before the second node has noticed its damage.
    drill.node(first!).child.kill('SIGSTOP');
    drill.cut(second!);
    await drill.node(second!).logged('storage.fileDamaged');
    drill.node(first!).child.kill('SIGCONT');
    expect(await drill.followAdvice(intact!)).not.toContain('cut off');
    await drill.expectAllWrites(first!);
  });

  it('a replacement reads no old entry, whose damage the other nodes have not noticed', async () => {
    const drill = await Drill.form(`unnoticed ${seed}`);
    const { hosts } = drill;
    await drill.ask(0, 'put', 'old', MARKER);
    // These values move the read-ahead past the old entry, and the restart empties the caches.
    writeFileSync(hosts.root.path('large'), 'v'.repeat(600_000));
    for (const key of ['a', 'b']) await drill.ask(0, 'put', key, '--file', 'large');
    await drill.ask(0, 'wait', '--for', 'synced');
    await hosts.stop(...HOSTS);
    for (const host of HOSTS) hosts.start(host);
    await hosts.allReady();
    await drill.startWriting();
    const [damaged, ...others] = drill.prng.shuffle(HOSTS);
    for (const host of others) drill.rot(host);
    drill.cut(damaged!);
    await drill.untilReplaced(damaged!);
    await drill.moreWrites();
    await drill.expectAllWrites(damaged!);
  });
});

/** M27 forbids a second replacement, so the node stays alive and says why. */
async function secondDamageWaits(drill: Drill, host: number, stopped: number): Promise<void> {
  await drill.hosts.start(stopped).readiness(200);
  drill.cut(host);
  const node = drill.node(host);
  await until(async () => (await node.readiness(503)).includes('second damage'), 'the reason');
  await drill.moreWrites();
  expect((await node.fetch('/livez')).status).toBe(200);
  await drill.expectAllWrites(stopped);
}

function overwrite(path: string, offset: number, text: string): void {
  const file = openSync(path, 'r+');
  writeSync(file, text, offset);
  closeSync(file);
}
