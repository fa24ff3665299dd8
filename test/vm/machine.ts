/** A Debian guest in QEMU. It has no network card, so the test reaches it through virtio ports. */

import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import { execa, type ResultPromise } from 'execa';

import { until } from '../support/until.ts';
import { baseImage } from './base-image.ts';
import { Drive } from './drive.ts';

const GUEST_FILES = join(import.meta.dirname, 'guest');
const KERNEL_FLAGS = [
  'root=/dev/nvme0n1 rootwait rw init=/opt/init.sh console=ttyS0 quiet panic=-1',
  // A guest that gets little CPU time must not conclude that its clock or its disk is broken.
  'no_timer_check tsc=reliable nowatchdog nvme_core.io_timeout=3600',
  // These save time. With fixed addresses, QEMU translates a library once for all processes.
  'norandmaps mitigations=off cryptomgr.notests init_on_alloc=0 audit=0 lsm=capability',
  'i8042.nokbd i8042.noaux systemd.unit=multi-user.target',
].join(' ');

interface Boot {
  readonly qemu: ResultPromise;
  readonly shell: Socket;
  readonly responses: AsyncIterator<string, undefined>;
}

/** QEMU creates its sockets a moment after it starts. */
async function tryToConnect(path: string): Promise<Socket | undefined> {
  const socket = connect(path);
  return await once(socket, 'connect').then(
    () => socket,
    () => undefined,
  );
}

export class Machine {
  readonly #directory = mkdtempSync(join(tmpdir(), 'omnikv-vm-'));
  /** Holds /var/lib, and so the data of all nodes. The root file system is an ordinary image. */
  readonly drive = new Drive(join(this.#directory, 'drive.sock'));
  /** The host's end of the guest's /dev/vport*p2. */
  readonly portPath = join(this.#directory, 'port.sock');
  readonly #hostCount: number;
  #kernelPath = '';
  #boot: Boot | undefined;

  constructor(hostCount: number) {
    this.#hostCount = hostCount;
  }

  /** Boots a fresh system that has `files` in /opt. */
  async create(files: readonly string[]): Promise<void> {
    const { kernelPath, rootPath } = await baseImage();
    this.#kernelPath = kernelPath;
    const root = join(this.#directory, 'root.img');
    await execa('cp', ['--sparse=always', rootPath, root]);
    const own = readdirSync(GUEST_FILES).map((name) => join(GUEST_FILES, name));
    const writes = [...own, ...files].map((path) => `write "${path}" ${basename(path)}\n`);
    await execa('debugfs', ['-w', '-f', '-', root], { input: `cd /opt\n${writes.join('')}` });
    await this.boot();
  }

  /** Resolves when systemd has reached multi-user.target. */
  async boot(): Promise<void> {
    const settings = `hosts=${this.#hostCount} first_boot=${this.#boot === undefined}`;
    const flags = `
      -accel tcg -smp 1 -m 1G -nodefaults -nic none -display none -no-reboot
      -serial file:console.log -device virtio-rng-pci
      -drive if=none,id=root,file=root.img,format=raw,cache=unsafe -device nvme,drive=root,serial=root
      -drive if=virtio,file=nbd:unix:drive.sock,format=raw,cache=writeback
      -device virtio-serial-pci,max_ports=3
      -chardev socket,id=shell,path=shell.sock,server=on -device virtserialport,chardev=shell,nr=1
      -chardev socket,id=port,path=port.sock,server=on,wait=off -device virtserialport,chardev=port,nr=2`;
    const kernel = ['-kernel', this.#kernelPath, '-append', `${KERNEL_FLAGS} ${settings}`];
    const command = ['qemu-system-x86_64', ...flags.trim().split(/\s+/), ...kernel];
    // With setpriv, QEMU does not outlive a test process that is killed.
    const qemu = execa('setpriv', ['--pdeathsig', 'KILL', ...command], {
      cwd: this.#directory,
      reject: false,
    });
    const shell = await until(async () => {
      if (qemu.nodeChildProcess.exitCode !== null)
        throw new Error(`QEMU did not start: ${(await qemu).stderr}`);
      return await tryToConnect(join(this.#directory, 'shell.sock'));
    }, 'QEMU to start');
    const lines = createInterface({ input: shell });
    // An error also closes the socket, and `run` reports that.
    lines.on('error', () => undefined);
    shell.on('close', () => lines.close());
    this.#boot = { qemu, shell, responses: lines[Symbol.asyncIterator]() };
    await this.run('true');
  }

  /** Runs a Bash script as root, and returns its output. Any command that fails is an error. */
  async run(script: string): Promise<string> {
    const { qemu, shell, responses } = this.#boot!;
    shell.write(`${Buffer.from(script).toString('base64')}\n`);
    const { value } = await responses.next().catch(() => ({ value: undefined }));
    if (value === undefined) {
      const { stderr } = await qemu;
      const screen = readFileSync(join(this.#directory, 'console.log'), 'utf8');
      throw new Error(`the guest stopped during: ${script}\n${String(stderr)}\n${screen}`);
    }
    const [status, encoded] = value.split(' ');
    const output = Buffer.from(encoded!, 'base64').toString().trim();
    if (status !== '0') throw new Error(`${script}\nexited with ${status}:\n${output}`);
    return output;
  }

  async reboot(): Promise<void> {
    const { qemu, shell } = this.#boot!;
    shell.write(`${btoa('systemctl reboot')}\n`);
    await qemu;
    await this.boot();
  }

  /** Kills QEMU with SIGKILL. `Drive.cutPower` explains the argument and the result. */
  async cutPower(survivingWrites: (count: number) => number): Promise<number> {
    const { qemu } = this.#boot!;
    qemu.kill('SIGKILL');
    const lostCount = this.drive.cutPower(survivingWrites);
    await qemu;
    return lostCount;
  }

  async destroy(): Promise<void> {
    this.#boot?.qemu.kill('SIGKILL');
    await this.#boot?.qemu;
    this.drive.close();
    rmSync(this.#directory, { recursive: true });
  }
}
