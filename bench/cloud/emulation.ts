/** Compiles delays.c, and sets the delays of all servers that run with it. */

import { chmod, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';

const SOURCE = fileURLToPath(new URL('delays.c', import.meta.url));

export interface Delays {
  readonly syncMs: number;
  readonly roundTripMs: number;
}

export interface Emulation {
  /** The environment for a server's process. */
  readonly env: NodeJS.ProcessEnv;
  /** Takes effect at once. The emulation starts without delays. */
  set(delays: Delays): Promise<void>;
}

export async function createEmulation(directory: string): Promise<Emulation> {
  const [library, control] = [join(directory, 'delays.so'), join(directory, 'delays')];
  await execa('cc', ['-O2', '-shared', '-fPIC', '-pthread', '-o', library, SOURCE]);
  await writeFile(control, new Uint32Array(2));
  // PostgreSQL may run as another user.
  for (const path of [directory, library, control]) await chmod(path, 0o755);
  return {
    // Calls through io_uring would bypass the library.
    env: { ...process.env, LD_PRELOAD: library, BENCH_DELAYS: control, UV_USE_IO_URING: '0' },
    // The servers have mapped the file, so it must not be truncated.
    set: ({ syncMs, roundTripMs }) =>
      writeFile(control, Uint32Array.of(1_000 * syncMs, 1_000 * roundTripMs), { flag: 'r+' }),
  };
}
