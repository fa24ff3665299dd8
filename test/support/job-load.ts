/** Runs the programs of scripts/jobs/load/ on a test host or on this machine, and counts their jobs. */

import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';

import { JobCounter } from '../../scripts/jobs/counter.js';
import { packagePath } from '../../src/core/base/package-path.ts';
import type { Host } from './hosts.ts';
import { wallClockMs } from './until.ts';

export { afterRestore, IN_FLIGHT, type JobCounter } from '../../scripts/jobs/counter.js';

type Variables = Readonly<Record<string, string>>;

export const PYTHON = packagePath('test/redis-clients/node_modules/.venv/bin/python');
/** BullMQ repeats a job whose lock expires in an outage, as on Redis. A drill that allows no repeat needs this. */
export const LONG_LOCKS = { LOCK_MS: '1800000' };

const RUN_SH = packagePath('scripts/jobs/load/run.sh');
const VARIABLES = {
  PATH: [dirname(PYTHON), dirname(process.execPath), process.env.PATH].join(':'),
  LIBRARIES: packagePath('test/redis-clients'),
  COUNT_FILE: 'job-count',
  PAUSE_MS: '200',
  PYTHONDONTWRITEBYTECODE: '1',
  C_FORCE_ROOT: '1',
};

export function lacksLibraries(): boolean {
  if (existsSync(PYTHON)) return false;
  process.stderr.write('skipped: first run node scripts/redis-clients.js --python\n');
  return true;
}

/** The output of the programs that run in one directory. */
class LoadLog {
  readonly directory: string;
  readonly pollMs = 200;
  #text = '';

  constructor(directory: string) {
    this.directory = directory;
  }

  follow(child: ChildProcess, prefix = ''): this {
    const note = (line: string) => {
      this.#text += `${new Date(wallClockMs()).toISOString()} ${prefix}${line}\n`;
    };
    for (const stream of [child.stdout!, child.stderr!]) createInterface(stream).on('line', note);
    return this;
  }

  readLog(): string {
    return this.#text;
  }

  release(count: number): void {
    writeFileSync(join(this.directory, VARIABLES.COUNT_FILE), String(count));
  }
}

/** The URL of the gateway that `join --redis 6379` has started in this directory. */
export function urlBeside(directory: string): string {
  const password = readFileSync(join(directory, 'config', 'gateway.password'), 'utf8').trim();
  return `redis://default:${password}@127.0.0.1:6379`;
}

/** Starts loads such as `bullmq:beside`, which end with the host. run.sh describes the variables. */
export async function startLoad(
  host: Host,
  names: readonly string[],
  variables: Variables,
): Promise<JobCounter> {
  const environment = { ...VARIABLES, ...variables };
  const { child } = host.spawn(['sh', RUN_SH, ...names], { environment });
  return await new JobCounter(names, new LoadLog(host.disk).follow(child)).begin();
}

/** Starts programs that append to a list and read it, and print `added N` and `ran N`. */
export async function startLists(
  host: Host,
  commands: Readonly<Record<string, readonly string[]>>,
  variables: Variables,
): Promise<JobCounter> {
  const [log, environment] = [new LoadLog(host.disk), { ...VARIABLES, ...variables }];
  for (const [client, command] of Object.entries(commands))
    log.follow(host.spawn(command, { environment }).child, `list:${client} `);
  const names = Object.keys(commands).map((client) => `list:${client}`);
  return await new JobCounter(names, log).begin();
}

export interface LocalLoad {
  /** The caller begins the count, once it has made sure that `stop` will be called. */
  readonly jobs: JobCounter;
  stop(): void;
}

export function spawnLocalLoad(
  cwd: string,
  names: readonly string[],
  variables: Variables,
): LocalLoad {
  const env = { ...VARIABLES, ...variables };
  const child = spawn('sh', [RUN_SH, ...names], { cwd, env, detached: true });
  return {
    jobs: new JobCounter(names, new LoadLog(cwd).follow(child)),
    stop: () => void process.kill(-child.pid!, 'SIGKILL'),
  };
}
