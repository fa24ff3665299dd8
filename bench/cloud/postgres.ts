/** A PostgreSQL primary with two standbys. A commit waits until the primary and one standby have synced it. */

import type { ChildProcess } from 'node:child_process';
import { appendFile, chown, realpath } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { startProcess, stopAll, untilReady } from '../processes.ts';
import { loadBullMq } from '../redis/bullmq.ts';
import { requireLibrary } from '../redis/ioredis.ts';
import { JOB_CONCURRENCY, type JobConnections } from '../redis/jobs.ts';

interface Client {
  connect(): Promise<void>;
  query(text: string): Promise<{ readonly rows: readonly Readonly<Record<string, unknown>>[] }>;
  end(): Promise<void>;
}

export interface RunningPostgres {
  readonly connect: () => JobConnections;
  /** Says how many rows of the table of jobs were read for each job, and throws if the plans are bad. */
  readonly checkPlans: () => Promise<string>;
  stop(): Promise<void>;
}

/** PostgreSQL does not run as root, so root runs it as `nobody`. */
const USER = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;
const ROLE = 'postgres';
const PORT = 5_432;
const STANDBYS = ['standby1', 'standby2'];
const MAX_ROWS_PER_JOB = 100;

const SETTINGS = [
  "listen_addresses = ''",
  `port = ${PORT}`,
  'synchronous_commit = on',
  `synchronous_standby_names = 'ANY 1 (${STANDBYS.join(', ')})'`,
  'max_connections = 200',
  'shared_buffers = 256MB',
  // No checkpoint falls into the run.
  'max_wal_size = 4GB',
  'checkpoint_timeout = 1h',
  // The standbys serve no queries.
  'hot_standby = off',
  'jit = off',
  // A queue's length changes too fast for the planner's statistics. With those of a short queue, it
  // may choose a plan that reads the whole backlog for each job. These settings keep it to the indexes.
  'autovacuum_analyze_threshold = 2000000000',
  'enable_seqscan = off',
  'enable_bitmapscan = off',
  'enable_sort = off',
];

/** Only the server is linked on the PATH. The other programs are in its real directory. */
async function findPrograms({ PATH }: NodeJS.ProcessEnv): Promise<string> {
  const { stdout } = await execa('sh', ['-c', 'command -v postgres'], { env: { PATH } });
  return dirname(await realpath(stdout));
}

async function withClient<R>(address: object, use: (client: Client) => Promise<R>): Promise<R> {
  const pg = requireLibrary('pg') as { readonly Client: new (address: object) => Client };
  const client = new pg.Client(address);
  await client.connect();
  return await use(client).finally(() => client.end());
}

async function hasStandbys(client: Client): Promise<boolean> {
  const { rows } = await client.query(
    "SELECT 1 FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'",
  );
  return rows.length === STANDBYS.length;
}

/** A plan that scans the backlog for each job would make the comparison unfair. */
async function checkPlans(client: Client): Promise<string> {
  const { rows } = await client.query(
    "SELECT (seq_tup_read + idx_tup_fetch) / n_tup_ins AS count FROM pg_stat_user_tables WHERE relname = 'job'",
  );
  const count = Number(rows[0]?.count);
  const finding = `PostgreSQL has read ${count} rows for each job`;
  if (count <= MAX_ROWS_PER_JOB) return finding;
  throw new Error(`${finding}, so a query does not use its index`);
}

export async function startPostgres(
  directory: string,
  env: NodeJS.ProcessEnv,
): Promise<RunningPostgres> {
  if (USER !== undefined) await chown(directory, USER.uid, USER.gid);
  const programs = await findPrograms(env);
  const asUser = { ...USER, cwd: directory };
  const primary = join(directory, 'primary');
  const flags = ['--no-sync', '--no-locale', '--no-data-checksums', '--encoding=UTF8'];
  await execa(join(programs, 'initdb'), [...flags, '--auth=trust', '-U', ROLE, primary], asUser);
  await appendFile(join(primary, 'postgresql.conf'), `${SETTINGS.join('\n')}\n`);
  // A copy of a server that has never run is a valid base backup.
  for (const name of STANDBYS) {
    await execa('cp', ['-a', primary, name], asUser);
    await execa('touch', [join(name, 'standby.signal')], asUser);
    const source = `host=${primary} port=${PORT} user=${ROLE} application_name=${name}`;
    await appendFile(join(directory, name, 'postgresql.conf'), `primary_conninfo = '${source}'\n`);
  }

  const children: ChildProcess[] = [];
  const start = (home: string): void => {
    const args = ['-D', home, '-k', home];
    children.push(
      startProcess(join(programs, 'postgres'), args, `${home}.log`, { ...asUser, env }),
    );
  };
  // SIGQUIT skips the last checkpoint.
  const stop = () => stopAll(children, 'SIGQUIT');
  const address = { host: primary, port: PORT, user: ROLE, database: 'postgres' };
  const { createPostgresBackend, runMigrations } = loadBullMq();
  try {
    start(primary);
    await untilReady('PostgreSQL', () => withClient(address, () => Promise.resolve(true)));
    for (const name of STANDBYS) start(join(directory, name));
    await untilReady("PostgreSQL's standbys", () => withClient(address, hasStandbys));
    await withClient(address, runMigrations);
  } catch (error) {
    await stop();
    throw error;
  }
  // BullMQ's guide asks for a pool that covers the concurrency.
  // Idle connections stay open, because a new one must compile BullMQ's functions again.
  const pool = { ...address, max: JOB_CONCURRENCY, idleTimeoutMillis: 0 };
  return {
    connect: () => ({ ofQueue: pool, ofWorker: pool, backend: createPostgresBackend }),
    checkPlans: () => withClient(address, checkPlans),
    stop,
  };
}
