/** The unit runs in a slice whose memory the kernel limits, and its store is filled twice (R13). */

import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { ROOT } from '../style/sources.ts';
import { Deployment, guideScript } from './deployment.ts';

const LIMIT_BYTES = 512 * 2 ** 20;
const GROUP = '/sys/fs/cgroup/db.slice';
/** The first values are stored in slabs, and the second on the heap. */
const STEPS = 'select:1 zeros:8000 expire delete text:15000 publish:4000000:4';

const deployment = new Deployment(1);
const { machine } = deployment;

beforeAll(() => deployment.create([ROOT], [join(ROOT, 'test/support/memory-load.mjs')]));
afterAll(() => machine.destroy());
deployment.explainFailures();

it("the unit's main process is the node, with a heap of its slice's size", async () => {
  await machine.run(
    `cd /opt\n${guideScript('docs/operate/deploy.md', 'Without the Debian package')}`,
  );
  await deployment.asOmnikv('omnikv init --nodes 1');
  await machine.run(`
    cd /etc/systemd/system
    printf '[Slice]\\nMemoryMax=${LIMIT_BYTES}\\n' >db.slice
    mkdir omnikv.service.d
    printf '[Service]\\nSlice=db.slice\\n' >omnikv.service.d/slice.conf
    echo 'RUN_FLAGS=--http [::]:16680 --redis 127.0.0.1:6379' >/etc/default/omnikv
    systemctl start omnikv`);
  const osPid = await deployment.unitProperty('MainPID');
  expect(await machine.run(`cat /proc/${osPid}/cmdline`)).toContain('--max-old-space-size=512');
  expect(await machine.run(`cat ${GROUP}/memory.max`)).toBe(String(LIMIT_BYTES));
});

it('node and gateway reject writes below nine tenths of the limit, and none is killed', async () => {
  // The group's own peak includes the page cache, which the kernel drops when it must.
  const output = await machine.run(`
    while sleep 0.3; do read -r _ anon <${GROUP}/memory.stat; echo "$anon"; done >/run/samples &
    node /opt/memory-load.mjs /var/lib/omnikv/run/redis.sock ${STEPS}
    kill $!`);
  const peakBytes = Number(await machine.run('sort -n /run/samples | tail -n 1'));
  console.log(`${output}\nThe peak was ${Math.round(peakBytes / 2 ** 20)} MiB.`);
  expect(peakBytes).toBeGreaterThan(LIMIT_BYTES / 3);
  expect(peakBytes).toBeLessThan(0.9 * LIMIT_BYTES);
  expect(await machine.run(`cat ${GROUP}/memory.events`)).toMatch(/^oom_kill 0$/m);
  expect(await deployment.unitProperty('NRestarts')).toBe('0');
});
