/** One host follows the deployment guide, and then loses its power again and again. */

import type { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { ROOT } from '../style/sources.ts';
import { Deployment, guideScript } from './deployment.ts';
import { Ledger } from './ledger.ts';
import { cutUnderLoad, drawCut } from './power-cuts.ts';

const CUT_COUNT = Number(process.env.OMNIKV_VM_CUTS ?? 20);
const CONFIG = '/var/lib/omnikv/config/node1.toml';
/** With these sizes, the load starts a segment every 16 writes and a snapshot every 250. */
const BALLAST_BYTES = 64 * 1024;
const SEGMENT_BYTES = 512 * 1024;

const deployment = new Deployment(1);
const { machine } = deployment;
const ledger = new Ledger(BALLAST_BYTES);
let redis: Redis;

async function reconnect(): Promise<void> {
  redis.disconnect();
  await deployment.untilActive();
  redis = await deployment.connect();
}

async function expectNoLoss(): Promise<void> {
  await reconnect();
  expect(await ledger.findLost(redis)).toEqual([]);
}

async function killNode(): Promise<void> {
  await machine.run(`
    pid=$(systemctl show --value --property MainPID omnikv)
    kill -9 "$pid"
    while [ -e "/proc/$pid" ]; do sleep 0.2; done
    while [ "$(systemctl is-active omnikv)" = deactivating ]; do sleep 0.2; done`);
}

/** The setting takes effect at the next start. */
async function configure(key: string, value: string | number): Promise<void> {
  await machine.run(`sed -Ei 's/^(# )?${key} = .*/${key} = ${value}/' ${CONFIG}; sync`);
}

beforeAll(() => deployment.create([ROOT]));
afterAll(() => machine.destroy());
deployment.explainFailures();

describe('under systemd', () => {
  it("the guide's commands start a node that serves Redis clients with TLS", async () => {
    await machine.run(
      `cd /opt\n${guideScript('docs/operate/deploy.md', 'Without the Debian package')}`,
    );
    await deployment.asOmnikv(`omnikv init --nodes 1 --listen '[::]:16664' --advertise db1`);
    await machine.run(`echo 'RUN_FLAGS=--http [::]:16680 --redis [::]:6379' >/etc/default/omnikv`);
    await machine.run('sudo systemctl enable --now omnikv');
    expect(await deployment.unitProperty('ActiveState')).toBe('active');
    await deployment.createRedisUser();
    redis = await deployment.connect();
    expect(await redis.incr('visits')).toBe(1);
  });

  it('a reload keeps the node, the gateway and their connections', async () => {
    await machine.run('systemctl reload omnikv');
    expect(await redis.incr('visits')).toBe(2);
    expect(await deployment.unitProperty('NRestarts')).toBe('0');
  });

  it('a node that is killed under load is restarted with every acknowledged write', async () => {
    await ledger.writeUntil(redis, 20, killNode);
    await expectNoLoss();
    expect(await deployment.unitProperty('NRestarts')).toBe('1');
  });

  it('a wrong configuration leaves the node down, and the journal says why', async () => {
    await configure('segment_bytes', 1);
    await machine.run('systemctl stop omnikv');
    expect(await deployment.unitProperty('Result')).toBe('success');
    await expect(machine.run('systemctl start omnikv')).rejects.toThrow('exited with 1');
    expect(await deployment.unitProperty('ActiveState')).toBe('failed');
    expect(await deployment.unitProperty('ExecMainStatus')).toBe('78');
    expect(await machine.run('journalctl --sync; journalctl -u omnikv')).toContain('segment_bytes');
  });

  it('a restart brings the node back with every acknowledged write', async () => {
    await configure('segment_bytes', SEGMENT_BYTES);
    await machine.run('sudo systemctl restart omnikv');
    await expectNoLoss();
  });

  it('a reboot under load starts the node with every acknowledged write', async () => {
    await ledger.writeUntil(redis, 20, () => machine.reboot());
    await expectNoLoss();
  });
});

describe('a power cut under load', () => {
  const seeds = Array.from({ length: CUT_COUNT }, (_, index) => index + 1);
  it.for(seeds)('loses no acknowledged write (seed %i)', async (seed) => {
    await cutUnderLoad(deployment, redis, ledger, drawCut(seed));
    await expectNoLoss();
  });
});

// These controls show that the check can fail. Each removes one step on the way to the medium.
describe('the same check finds lost writes', () => {
  it('if the kernel never flushes the cache of the drive', async () => {
    const control = new Ledger(0);
    await machine.run(`sync; echo 'write through' >/sys/block/vda/queue/write_cache`);
    const cut = { writeCount: 50, isDuringFlush: false, survivingWrites: () => 0 };
    await cutUnderLoad(deployment, redis, control, cut);
    await expectNoLoss();
    const lost = await control.findLost(redis);
    console.log(`Without flushes, ${lost.length} keys of ${control.size} writes were lost.`);
    expect(lost).not.toEqual([]);
  });

  it('with sync = "never" after a power cut, but not after a killed process', async () => {
    const control = new Ledger(0);
    await configure('sync', '"never"');
    // The kernel must not happen to write the page cache back just before the cut.
    await machine.run('sysctl vm.dirty_writeback_centisecs=0; systemctl restart omnikv');
    await reconnect();
    await control.writeUntil(redis, 50, killNode);
    await reconnect();
    expect(await control.findLost(redis)).toEqual([]);

    // The drive keeps all that it has received, so only the page cache is lost.
    const cut = { writeCount: 50, isDuringFlush: false, survivingWrites: (count: number) => count };
    await cutUnderLoad(deployment, redis, control, cut);
    await expectNoLoss();
    const lost = await control.findLost(redis);
    console.log(`With sync = "never", ${lost.length} keys of ${control.size} writes were lost.`);
    expect(lost).not.toEqual([]);
  });
});
