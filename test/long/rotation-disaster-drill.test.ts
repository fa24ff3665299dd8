/**
 * Three hosts rotate their authority, and are then lost with their disks. The operator has the saved
 * files, types the rescue of the emergency page, and from there on only what omnikv prints. The archive
 * is a directory that all hosts see, as on a network mount.
 */

import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { codeBlocks } from '../support/console-examples.ts';
import { lacksHosts, type Host } from '../support/hosts.ts';
import { advised } from '../support/rescue-hosts.ts';
import { commandsIn, PATIENCE_MS, SiteDrill } from '../support/site-drill.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { pace, until } from '../support/until.ts';

const NAMES = ['db1', 'db2', 'db3'];

class Disaster {
  readonly drill: SiteDrill;
  readonly safe = new TempCluster();
  readonly archive = this.safe.path('archive');
  readonly #keyFile = this.safe.path('backup.key');
  readonly backupFlags = ['--backup', this.archive, '--backup-key-file', this.#keyFile];
  #password = '';

  constructor(drill: SiteDrill) {
    this.drill = drill;
    onTestFinished(() => this.safe.dispose());
  }

  host(name: string): Host {
    return this.drill.hosts.get(name);
  }

  /** Builds what the deployment guide does, and saves `tls/` as `old`. */
  async deploy(): Promise<void> {
    const db1 = this.host('db1');
    await this.safe.ok('keygen', this.#keyFile);
    await db1.ok('init', '--nodes', '1', '--listen', 'db1:16664');
    await db1.ok('start', ...this.backupFlags);
    for (const name of NAMES.slice(1)) {
      const { invitation } = await db1.json('invite', 'node');
      await this.host(name).ok('join', String(invitation), '--listen', `${name}:16664`);
      await this.host(name).ok('start');
    }
    this.#password = await db1.ok('access', 'password', 'shop', '--role', 'writer', '--no-flush');
    await this.drill.hosts.add('admin');
    await this.addApplication();
    cpSync(join(db1.disk, 'tls'), this.safe.path('old'), { recursive: true });
  }

  async addApplication(): Promise<void> {
    const app = await this.drill.hosts.add('app1');
    const { invitation } = await this.host('db1').json('invite', 'writer', 'app1');
    await app.ok('join', String(invitation), '--redis', '6379');
  }

  /** The application's URL never changes. */
  async redis(...words: readonly string[]): Promise<string> {
    const url = `redis://shop:${this.#password}@127.0.0.1:6379`;
    const command = ['timeout', '5', 'redis-cli', '--no-auth-warning', '-u', url, ...words];
    return (await this.host('app1').exec(command)).stdout.trim();
  }

  async untilReply(reply: string, ...words: readonly string[]): Promise<void> {
    const ask = async () => (await this.redis(...words)) === reply || (await pace(), false);
    await until(ask, `${reply} for ${words.join(' ')}`, PATIENCE_MS);
  }

  async writeAndArchive(key: string): Promise<void> {
    await this.untilReply('OK', 'SET', key, 'paid');
    const { clusterId } = await this.host('db1').json('status');
    const words = [this.archive, '--key-file', this.#keyFile, '--cluster', String(clusterId)];
    const has = async () => (await this.safe.run(['export', ...words])).stdout.includes(`"${key}"`);
    await until(async () => (await has()) || (await pace(), false), key, PATIENCE_MS);
  }

  /** Pipes the saved files into a line, as the manual does. */
  pipe(host: string, line: string, tls: string) {
    const paths = [this.safe.path(tls, 'ca.pem'), this.safe.path(tls, 'ca.key'), this.#keyFile];
    const input = paths.map((path) => readFileSync(path, 'utf8')).join('');
    return this.drill.type(this.host(host), line, { input });
  }

  /** The rescue or the rehearsal of a page of the manual. */
  lineOf(page: string): string {
    const text = codeBlocks(`docs/operate/${page}.md`, 'sh|text').join('');
    return `omnikv ${/rescue s3:.*/.exec(text)![0].replace(/s3:\S+/, this.archive)}`;
  }

  async rehearse(tls: string): Promise<number | null> {
    return (await this.pipe('admin', this.lineOf('deploy'), tls)).status;
  }

  async replaceHosts(): Promise<void> {
    for (const name of NAMES) await this.drill.hosts.destroy(name);
    for (const name of NAMES) await this.drill.hosts.add(name);
  }

  /** Saves the new `tls/` as `name`. */
  async rotate(name: string): Promise<void> {
    const line = `omnikv authority replace --save ${this.safe.path(name)} --yes`;
    await this.drill.paste([{ host: 'db2', line }]);
  }
}

it.skipIf(lacksHosts()).each(['new', 'old'])(
  'the printed advice recovers from the loss of all hosts after a rotation, with the %s tls/',
  async (tls) => {
    const disaster = new Disaster(await SiteDrill.createEmpty(3));
    const { drill } = disaster;
    await disaster.deploy();
    await disaster.rotate('new');
    await disaster.writeAndArchive('before');
    expect(await disaster.rehearse(tls)).toBe(tls === 'new' ? 0 : 78);
    const line = disaster.lineOf('emergency');
    await disaster.replaceHosts();

    let rescued = await disaster.pipe('db1', line, tls);
    if (tls === 'old') {
      expect(rescued.status, rescued.stderr).toBe(78);
      rescued = await disaster.pipe('db1', advised(rescued, '--new-authority'), tls);
    }
    expect(rescued.status, rescued.stderr).toBe(0);
    // The emergency page has the operator put back the backup's settings.
    const start = [advised(rescued, 'omnikv start'), ...disaster.backupFlags].join(' ');
    await drill.paste([{ host: 'db1', line: start }]);
    const steps = commandsIn(rescued.stdout, disaster.host('db1'), { 'a gateway': 'app1' });
    const forClient = steps.filter(({ host }) => host === 'app1');
    expect(forClient).toHaveLength(tls === 'old' ? 1 : 0);
    await drill.paste(steps);

    await disaster.untilReply('paid', 'GET', 'before');
    await disaster.writeAndArchive('after');
    expect((await disaster.host('db3').json('status')).members).toEqual([1, 2, 3]);
    if (tls === 'new') await disaster.rotate('latest');
    else
      cpSync(join(disaster.host('db1').disk, 'tls'), disaster.safe.path('latest'), {
        recursive: true,
      });

    // The application's host is rebuilt as the guide says, and keeps its URL.
    await drill.hosts.destroy('app1');
    await disaster.host('db1').ok('access', 'revoke', 'app1');
    await disaster.addApplication();
    await disaster.writeAndArchive('rebuilt');
    const isWell = async () => (await disaster.host('db1').run(['status'])).stdout;
    let shown = '';
    await until(
      async () => (shown = await isWell()).includes('all well'),
      () => shown,
      PATIENCE_MS,
    );
    expect(await disaster.rehearse('latest')).toBe(0);
    expect(await disaster.rehearse(tls)).toBe(78);
  },
  1_200_000,
);
