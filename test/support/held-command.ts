/** Holds a command at a line of its output, so that a test can inject a fault at exactly that step. */

import { randomUUID } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { execa } from 'execa';
import { onTestFinished } from 'vitest';
import { cliEnvironment, RUN_JS } from './cli.ts';
import { patiently } from './patient-timeout.ts';
import type { TempCluster } from './temp-cluster.ts';

/** The process creates the marker, and blocks until the test has removed it. */
const preloadOf = (start: string, marker: string): string => `
  import { existsSync, writeFileSync } from 'node:fs';
  const [start, marker] = ${JSON.stringify([start, marker])};
  for (const stream of [process.stdout, process.stderr]) {
    const write = stream.write.bind(stream);
    stream.write = (text, ...rest) => {
      if (String(text).startsWith(start)) writeFileSync(marker, '');
      while (existsSync(marker)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
      return write(text, ...rest);
    };
  }`;

/** Resolves when the command is about to print a line that begins with `start`. */
export async function holdAt(
  cluster: TempCluster,
  start: string,
  args: readonly string[],
  program = RUN_JS,
) {
  const marker = join(cluster.root, randomUUID());
  const preload = `data:text/javascript,${encodeURIComponent(preloadOf(start, marker))}`;
  const options = {
    cwd: cluster.directory,
    env: cliEnvironment(),
    extendEnv: false,
    reject: false,
  };
  const child = execa(
    process.execPath,
    ['--import', preload, program, ...patiently(args)],
    options,
  );
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await child;
  };
  onTestFinished(kill);
  // The command has timeouts of its own, so it reaches the line or exits.
  while (!existsSync(marker) && child.nodeChildProcess.exitCode === null) await sleep(20);
  if (!existsSync(marker)) throw new Error(`the command has ended: ${(await child).stderr}`);
  return {
    kill,
    async finish() {
      rmSync(marker);
      return await child;
    },
  };
}

/** Returns the flags with which Node.js kills a command just before it prints this text. */
export function killedAt(text: string): string[] {
  const preload = `
    const write = process.stdout.write.bind(process.stdout);
    process.stdout.write = (chunk, ...rest) => {
      if (String(chunk).includes(${JSON.stringify(text)})) process.kill(process.pid, 'SIGKILL');
      return write(chunk, ...rest);
    };`;
  return ['--import', `data:text/javascript,${encodeURIComponent(preload)}`];
}
