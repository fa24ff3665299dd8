import { spawn, type ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { BIN } from '../omnikv/omnikv-system.ts';
import { stopProcess } from '../processes.ts';

/** Runs `omnikv dashboard` for a cluster directory while `use` runs. */
export async function withDashboard<R>(
  directory: string,
  use: (url: URL, dashboard: ChildProcess) => Promise<R>,
): Promise<R> {
  const args = [BIN, 'dashboard', '--no-open', '--dir', directory];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'ignore'] });
  try {
    for await (const line of createInterface(child.stdout)) return await use(new URL(line), child);
    throw new Error('the dashboard exited without printing its address');
  } finally {
    await stopProcess(child, 'SIGKILL');
  }
}
