/** Three hosts with gateways, BullMQ applications on them, and an operator who pastes what `why` prints. */

import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished } from 'vitest';

import { RUN_JS } from './cli.js';
import { Hosts, type Host, type HostProcess } from './hosts.js';
import { until } from './until.js';
import { PATIENT } from './patient-timeout.js';

const JOBS_PROGRAM = fileURLToPath(new URL('host-jobs.js', import.meta.url));
export const PATIENCE_MS = 240_000;

/** Stands in for the installed program. Like that of a `Host`, it is patient with a busy machine. */
const OMNIKV_FUNCTION = `node=$1; program=$2; omnikv() {
  [ "$1" = restore ] || set -- "$@" ${PATIENT.join(' ')}
  "$node" "$program" "$@"
}`;

export class SiteDrill {
  readonly db1: Host;
  readonly db2: Host;
  readonly db3: Host;
  #password = '';

  private constructor(readonly hosts: Hosts) {
    [this.db1, this.db2, this.db3] = [hosts.get('db1'), hosts.get('db2'), hosts.get('db3')];
  }

  /** The hosts are removed when the test ends. */
  static async create(): Promise<SiteDrill> {
    const hosts = await Hosts.create(['db1', 'db2', 'db3']);
    onTestFinished(() => hosts.close());
    const drill = new SiteDrill(hosts);
    const { db1, db2, db3 } = drill;
    await db1.ok('init', '--nodes', '1', '--listen', 'db1:16664');
    for (const host of [db1, db2, db3]) {
      if (host !== db1) {
        const { invitation } = await db1.json('invite', 'node');
        await host.ok('join', String(invitation), '--listen', `${host.name}:16664`);
      }
      const gateway = `listen = "${host.name}:6379"\ntls = true\n`;
      if (host !== db2) writeFileSync(join(host.disk, 'config', 'redis.toml'), gateway);
      await host.ok('start');
    }
    drill.#password = await db1.ok('access', 'password', 'shop', '--role', 'writer');
    return drill;
  }

  /** Starts an application that uses the gateway of its own host, which must be db1 or db3. */
  startJobs(host: Host): Jobs {
    copyFileSync(join(host.disk, 'tls', 'ca.pem'), join(host.disk, 'ca.pem'));
    const command = [process.execPath, JOBS_PROGRAM, host.name, this.#password];
    return new Jobs(host.spawn(command, { input: '' }));
  }

  /** Cuts db3 off from the other two. */
  cutSites(): void {
    for (const name of ['db1', 'db2']) this.hosts.cut(name, 'db3');
  }

  /** Waits until `why` on db3 advises a restore, and returns its text and its commands. */
  async advice() {
    const text = await until(
      async () => {
        const { stdout } = await this.db3.run(['why', '--timeout', '3s']);
        return stdout.includes(' omnikv restore ') && stdout;
      },
      'why to advise a restore',
      PATIENCE_MS,
    );
    const commands = text.split('\n\n').flatMap((paragraph) => {
      const [, host] = /On (this host|db\d), as the node's user[^\n]*:\n/.exec(paragraph) ?? [];
      if (host === undefined) return [];
      const lines = paragraph.match(/(?<=^ {2}).*/gm)!;
      return lines.map((line) => ({ host: host === 'this host' ? 'db3' : host, line }));
    });
    const restoreCount = commands.findIndex(({ line }) => line.includes(' invite '));
    return {
      text,
      restore: commands.slice(0, restoreCount),
      rebuild: commands.slice(restoreCount),
    };
  }

  /** Runs each line in a shell on the host that `why` has named for it. */
  async paste(commands: readonly { host: string; line: string }[]): Promise<string> {
    let [invitation, transcript] = ['', ''];
    for (const { host: name, line } of commands) {
      const host = this.hosts.get(name);
      const script = `${OMNIKV_FUNCTION}; ${line.replace('INVITATION', invitation)}`;
      const shell = ['sh', '-c', script, 'sh', process.execPath, RUN_JS];
      const { status, stdout, stderr } = await host.exec(shell, { timeoutMs: PATIENCE_MS });
      expect(status, `${name}$ ${line}\n${stderr}`).toBe(0);
      invitation = /^omnikv join (\S+)/.exec(stdout)?.[1] ?? invitation;
      transcript += stdout + stderr;
    }
    return transcript;
  }
}

export function clusterIdOf(host: Host): string {
  return /[0-9a-f]{32}/.exec(readFileSync(join(host.disk, 'config', 'cluster.toml'), 'utf8'))![0];
}

/** A running `host-jobs.js`. */
export class Jobs {
  readonly #process: HostProcess;
  #stdout = '';
  #stderr = '';

  constructor(process: HostProcess) {
    this.#process = process;
    process.child.stdout?.on('data', (chunk: Buffer) => (this.#stdout += String(chunk)));
    process.child.stderr?.on('data', (chunk: Buffer) => (this.#stderr += String(chunk)));
  }

  get added(): readonly string[] {
    return this.#stdout.match(/(?<=^added ).*(?=\n)/gm) ?? [];
  }

  get ran(): readonly string[] {
    return this.#stdout.match(/(?<=^ran ).*(?=\n)/gm) ?? [];
  }

  /** Waits until this many more jobs have been acknowledged. */
  async progress(count: number): Promise<void> {
    const total = this.added.length + count;
    const what = () => `${count} more jobs ${this.#stderr}`;
    await until(() => this.added.length >= total, what, PATIENCE_MS);
  }

  /** Releases the delayed jobs, and waits until this worker has run its own jobs and `others`. */
  async expectToRun(others: readonly string[] = []): Promise<void> {
    this.#process.child.stdin?.write('\n');
    const missing = () => {
      const ran = new Set(this.ran);
      return [...others, ...this.added].filter((id) => !ran.has(id));
    };
    const what = () => `the jobs ${missing().join()} ${this.#stderr}`;
    await until(() => missing().length === 0, what, PATIENCE_MS);
  }
}
