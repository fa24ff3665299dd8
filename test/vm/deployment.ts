/** The steps of docs/operate/deploy.md and upgrade.md in a guest. */

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { Redis } from 'ioredis';
import { afterEach } from 'vitest';

import { ROOT } from '../style/sources.ts';
import { until } from '../support/until.ts';
import { Machine } from './machine.ts';

/** The default timeouts of commands are too short for an emulated CPU on a busy host. */
export const LONG_TIMEOUT = '--timeout 5m';
const MAX_LOGINS = 5;
const LOGIN_TIMEOUT_MS = 300_000;

/** The first shell block under a heading of a guide, so that the test runs what a reader would. */
export function guideScript(page: string, heading: string, checkout = ROOT): string {
  const guide = readFileSync(join(checkout, page), 'utf8');
  const script = new RegExp(`^## ${heading}\n[^]*?^\`\`\`sh\n([^]*?)^\`\`\``, 'm').exec(guide)?.[1];
  if (script === undefined) throw new Error(`${page} has no commands under "${heading}"`);
  return script;
}

export class Deployment {
  readonly machine: Machine;
  #login: { password: string; ca: string } | undefined;

  constructor(hostCount: number) {
    this.machine = new Machine(hostCount);
  }

  /** Boots a guest that has the package of each built checkout, and the files, in /opt. */
  async create(checkouts: readonly string[], files: readonly string[] = []): Promise<void> {
    const directory = mkdtempSync(join(tmpdir(), 'omnikv-packages-'));
    try {
      const archives = [];
      for (const cwd of checkouts) {
        const flags = ['--ignore-scripts', '--silent', '--pack-destination', directory];
        const { stdout } = await execa('npm', ['pack', ...flags], { cwd });
        archives.push(join(directory, stdout.split('\n').at(-1)!));
      }
      await this.machine.create([...archives, ...files]);
    } finally {
      rmSync(directory, { recursive: true });
    }
  }

  /** Runs commands in the shell that the guide recommends. */
  async asOmnikv(script: string): Promise<string> {
    return await this.machine.run(`sudo -iu omnikv <<'END'\nset -e\n${script}\nEND`);
  }

  async unitProperty(name: string, unit = 'omnikv'): Promise<string> {
    return await this.machine.run(`systemctl show --value --property ${name} ${unit}`);
  }

  /** Waits for systemd to start the node by itself. Fails if systemd leaves the node down. */
  async untilActive(unit = 'omnikv'): Promise<void> {
    await this.machine.run(`
      while state=$(systemctl is-active ${unit}); [ "$state" = activating ]; do sleep 2; done
      [ "$state" = active ]`);
  }

  async createRedisUser(): Promise<void> {
    const command = `omnikv access password shop --role writer ${LONG_TIMEOUT}`;
    const password = await this.asOmnikv(`${command} 2>/dev/null`);
    this.#login = { password, ca: await this.asOmnikv('cat tls/ca.pem') };
  }

  /** Connects from the host to db1:6379, with TLS and the password, once db1 reports that it is ready. */
  async connect(): Promise<Redis> {
    // A starved guest can miss the gateway's deadline for a login. Any client then connects again.
    for (let attempt = 1; attempt <= MAX_LOGINS; attempt++) {
      const redis = await this.#logIn();
      if (redis !== undefined) return redis;
      // The port still holds what the client sent last, which would begin the next connection.
      const log = await this.machine.run('cat /dev/vport*p2 >/dev/null; cat /run/relay.log');
      console.log(`A connection ended before its login was complete:\n${log}`);
    }
    throw new Error(`${MAX_LOGINS} connections ended before their login`);
  }

  async #logIn(): Promise<Redis | undefined> {
    await this.machine.run(`
      is_ready() {
        exec 4<>/dev/tcp/db1/16680 && printf 'GET /readyz HTTP/1.0\\r\\n\\r\\n' >&4 &&
          read -r _ status _ <&4 && [ "$status" = 200 ]
      }
      until (is_ready); do sleep 1; done
      [ ! -e /run/relay.pid ] || while kill "$(</run/relay.pid)"; do sleep 0.2; done`);
    const { password, ca } = this.#login!;
    const redis = new Redis({
      path: this.machine.portPath,
      tls: { ca, servername: 'db1' },
      username: 'shop',
      password,
      connectTimeout: 0,
      retryStrategy: null,
      lazyConnect: true,
    });
    // A failed login rejects only with "Connection is closed", so the log must have its cause.
    redis.on('error', (error) => console.log(`The connection reported: ${String(error)}`));
    // The guest's port reports the end of the file unless the host has connected first.
    const connected = redis.connect();
    let isSettled = false;
    void connected.catch(() => undefined).then(() => (isSettled = true));
    await this.machine.run(`
      socat -d -d -b 65536 /dev/vport*p2 TCP:db1:6379,nodelay &>/run/relay.log &
      echo $! >/run/relay.pid`);
    // QEMU keeps the host's socket open when the guest closes its port.
    const isRelaying = async () =>
      (await this.machine.run('sleep 1; kill -0 "$(</run/relay.pid)" && echo yes || true')) ===
      'yes';
    await until(async () => isSettled || !(await isRelaying()), 'the login', LOGIN_TIMEOUT_MS);
    if (isSettled) return await connected.then(() => redis);
    redis.disconnect();
    return undefined;
  }

  /** Prints the end of the journal after a failed test. */
  explainFailures(): void {
    afterEach(async ({ task }) => {
      if (task.result?.state === 'fail') console.log(await this.machine.run('journalctl -n 80'));
    });
  }
}
