/**
 * Three zones on hosts made of network namespaces, one of them 40 ms away, while BullMQ runs. The
 * leadership must return to the preferred zone, and every acknowledged job must run exactly once.
 */

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { describe, expect, it, onTestFinished } from 'vitest';

import { encodeLinksFile, NO_LINKS } from '../../src/core/config/links-file.ts';
import { NO_FAULT } from '../../src/core/store/wire/link-fault.ts';
import type { ZoneOverview } from '../../src/core/admin/status/zone-overview.ts';
import { Hosts, lacksHosts, type Host, type HostProcess } from '../support/hosts.ts';
import { LONG_LOCKS, startLoad, urlBeside, type JobCounter } from '../support/job-load.ts';
import { OMNIKV } from '../support/run-process.ts';
import { until } from '../support/until.ts';

const ZONES = ['fra', 'ams', 'far-away'];
const FAR = 3;
const WAIT_MS = 180_000;
const RETURN_MS = 60_000;

interface Status {
  readonly health?: string;
  readonly leader?: number | null;
  readonly members?: readonly number[] | null;
  readonly zones?: ZoneOverview | null;
}

function linesOf({ child }: HostProcess): string[] {
  const lines: string[] = [];
  for (const stream of [child.stdout!, child.stderr!])
    createInterface(stream).on('line', (line) => lines.push(line));
  return lines;
}

/** Node N runs on the host `dbN`. The host `app` has a gateway and BullMQ. */
class Zones {
  readonly hosts: Hosts;
  readonly #nodes = new Map<number, HostProcess>();
  jobs!: JobCounter;

  constructor(hosts: Hosts) {
    this.hosts = hosts;
  }

  db(pid: number): Host {
    return this.hosts.get(`db${pid}`);
  }

  async setUp(): Promise<void> {
    const invite = async (...offer: readonly string[]): Promise<string> =>
      String((await this.db(1).json('invite', ...offer)).invitation);
    for (const pid of [1, 2, 3]) {
      const listen = ['--listen', `db${pid}:16664`];
      if (pid === 1) await this.#found(listen);
      else await this.db(pid).ok('join', await invite('node'), ...listen);
      this.#delayFarLinks(pid);
      this.start(pid);
      await this.statusOnce(1, ({ health, members }) => {
        return health === 'healthy' && members?.length === pid;
      });
    }
    const app = this.hosts.get('app');
    await app.ok('join', await invite('writer', 'shop'), '--redis', '6379');
    const variables = { REDIS_URL: urlBeside(app.disk), ...LONG_LOCKS };
    this.jobs = await startLoad(app, ['bullmq:beside'], variables);
  }

  /** All nodes have the same command line, and get their zones from the environment. */
  start(pid: number): void {
    const environment = { OMNIKV_ZONE: ZONES[pid - 1]! };
    const node = this.db(pid).spawn([...OMNIKV, 'run', '--leader-zone', 'fra'], { environment });
    linesOf(node);
    this.#nodes.set(pid, node);
  }

  async stop(pid: number, signal: NodeJS.Signals): Promise<void> {
    const node = this.#nodes.get(pid)!;
    const exited = once(node.child, 'exit');
    node.kill(signal);
    await exited;
  }

  async statusOnce(pid: number, isWanted: (status: Status) => boolean, timeoutMs = WAIT_MS) {
    let last: Status = {};
    const ask = async () => {
      last = (await this.db(pid).json('status', '--timeout', '5s')) as Status;
      return isWanted(last) && last;
    };
    return await until(ask, () => JSON.stringify(last), timeoutMs);
  }

  /**
   * A busy machine must not depose the preferred node, whose wait would then double. The other
   * nodes get this timeout with their invitations.
   */
  async #found(listen: readonly string[]): Promise<void> {
    await this.db(1).ok('init', '--nodes', '1', ...listen);
    const path = join(this.db(1).disk, 'config/node1.toml');
    const setting = /^# election_tick_timeout = .*$/m;
    writeFileSync(path, readFileSync(path, 'utf8').replace(setting, 'election_tick_timeout = 100'));
  }

  /** Not every kernel has netem, so the nodes delay their own frames, as after `omnikv link`. */
  #delayFarLinks(from: number): void {
    const fault = { ...NO_FAULT, delayMs: 20 };
    const faults = (from === FAR ? [1, 2] : [FAR]).map((to) => {
      return { from, to, fault, expiresAtEpochMs: undefined };
    });
    const path = join(this.db(from).disk, 'run/links.json');
    writeFileSync(path, encodeLinksFile({ ...NO_LINKS, faults }));
  }
}

describe.skipIf(lacksHosts())('three zones, one of them 40 ms away', () => {
  it(
    'give the leadership back to the preferred zone, and lose no job',
    { timeout: 900_000 },
    async () => {
      const zones = new Zones(await Hosts.create(['app', 'db1', 'db2', 'db3']));
      onTestFinished(() => zones.hosts.close());
      const expectReturn = async (after: string): Promise<void> => {
        const { zones: report } = await zones.statusOnce(
          2,
          (status) => status.leader === 1 && status.zones?.worstLossCost === 'nothing',
          RETURN_MS,
        );
        expect(report?.zones.map(({ name }) => name)).toEqual([...ZONES].sort());
        process.stdout.write(`after ${after} ${await zones.jobs.check()}\n`);
      };
      const expectLossOfFra = async (): Promise<void> => {
        const summary =
          /^zone fra is down or cut off; .* zone ams or far-away would leave no quorum/;
        await zones.statusOnce(2, (status) => {
          return status.health === 'degraded' && summary.test(status.zones?.summary ?? '');
        });
        await zones.jobs.check();
      };
      await zones.setUp();
      await expectReturn('the start');

      for (const pid of [1, 2, 3]) {
        await zones.stop(pid, 'SIGTERM');
        zones.start(pid);
        await zones.statusOnce(pid, ({ health }) => health === 'healthy');
      }
      await expectReturn('a rolling restart');

      await zones.stop(1, 'SIGKILL');
      await expectLossOfFra();
      // Only their files can tell the restarted survivors in which zone node 1 is.
      for (const pid of [2, 3]) await zones.stop(pid, 'SIGTERM');
      for (const pid of [2, 3]) zones.start(pid);
      await expectLossOfFra();
      zones.start(1);
      await expectReturn('a crash');

      for (const name of ['app', 'db2', 'db3']) zones.hosts.cut('db1', name);
      await expectLossOfFra();
      zones.hosts.heal();
      await expectReturn('a cut');
    },
  );
});
