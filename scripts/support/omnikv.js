/**
 * Runs `bin/run.js` as a user does, in a temporary directory (a "sandbox"), and cleans up afterwards.
 * The cleanup signals only processes whose command line names that directory.
 */

import { spawn } from 'node:child_process';
import { mkdir, mkdtemp, readFile, readdir, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { processesOf } from './processes.js';

const BIN = fileURLToPath(new URL('../../bin/run.js', import.meta.url));

/**
 * @typedef {{ stdout: string, stderr: string, exit: number }} Answer
 * @typedef {{ directory: string, run: (args: readonly string[], bin?: string) => Promise<Answer>,
 *   ok: (args: readonly string[], bin?: string) => Promise<string>,
 *   json: (args: readonly string[]) => Promise<any>, remove: () => Promise<void> }} Sandbox
 */

/**
 * Creates an empty directory in which commands run. `ok` returns the standard output of a command,
 * and throws if the command fails.
 *
 * @param {string} name @returns {Promise<Sandbox>}
 */
export async function createSandbox(name) {
  // A node's command line has the real path, and macOS reaches its temporary directory through a link.
  const parent = await realpath(await mkdtemp(join(tmpdir(), 'omnikv-')));
  const directory = join(parent, name);
  await mkdir(directory);
  const run = (args, bin = BIN) => runCommand([bin, ...args], directory);
  return {
    directory,
    run,
    ok: async (args, bin) => {
      const { exit, stdout, stderr } = await run(args, bin);
      if (exit === 0) return stdout;
      throw new Error(`omnikv ${args.join(' ')} exited with ${exit}: ${stderr}${stdout}`);
    },
    json: async (args) => {
      const answer = await run([...args, '--json']);
      try {
        return { exit: answer.exit, ...JSON.parse(answer.stdout) };
      } catch {
        throw new Error(`omnikv ${args.join(' ')}: no JSON (${answer.exit}): ${answer.stderr}`);
      }
    },
    remove: async () => {
      await run(['destroy', '--yes']);
      for (const { osPid } of processesOf(directory)) killIfAlive(osPid);
      await rm(parent, { recursive: true, force: true });
    },
  };
}

/** @param {readonly string[]} words @param {string} directory @returns {Promise<Answer>} */
async function runCommand(words, directory) {
  const { OMNIKV_DIR: _, ...environment } = process.env;
  const child = spawn(process.execPath, words, {
    cwd: directory,
    env: { ...environment, NO_COLOR: '1' },
    stdio: ['ignore', 'pipe', 'pipe'],
    // Ctrl-C must reach only the script, which cleans up while the command finishes.
    detached: true,
  });
  const [stdout, stderr, exit] = await Promise.all([
    textOf(child.stdout),
    textOf(child.stderr),
    new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (code, signal) => resolve(code ?? `signal ${signal}`));
    }),
  ]);
  return { stdout, stderr, exit };
}

/** @param {import('node:stream').Readable} stream */
async function textOf(stream) {
  const chunks = [];
  for await (const chunk of stream) chunks.push(chunk);
  return Buffer.concat(chunks).toString('utf8');
}

/** Lists the socket files in `run/`, and the bound sockets under the directory. @param {string} directory */
export async function socketsOf(directory) {
  const run = await readdir(join(directory, 'run')).catch(() => []);
  const bound = (await readFile('/proc/net/unix', 'utf8')).split('\n');
  return [
    ...run.filter((name) => name.endsWith('.sock')),
    ...bound.filter((line) => line.includes(directory)),
  ];
}

/** @param {number} osPid @param {NodeJS.Signals} [signal] */
export function killIfAlive(osPid, signal = 'SIGKILL') {
  try {
    process.kill(osPid, signal);
  } catch (error) {
    if (error.code !== 'ESRCH') throw error;
  }
}

/** Runs `work` and then removes the sandbox, also after an error or Ctrl-C. @param {Sandbox} sandbox */
export async function withCleanup(sandbox, work) {
  let removal;
  const remove = () => (removal ??= sandbox.remove());
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    // The listener must stay registered: execa re-raises a signal that has no other listener.
    process.on(signal, () => {
      process.stderr.write(`\n${signal}: stopping and removing everything …\n`);
      void remove().then(() => process.exit(130));
    });
  }
  try {
    return await work();
  } finally {
    await remove();
  }
}
