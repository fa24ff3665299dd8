/** Node's and Python's clients accept the gateway's certificate, given only the authority's file. */

import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { TempCluster } from '../support/temp-cluster.ts';
import { ROTATION_STEPS, startTlsGateway, takeStep } from '../support/tls-gateway.ts';
import { PYTHON } from './programs.js';

const NODE_PROGRAM = `
import Redis from 'ioredis';
import { createClient } from 'redis';
for (const url of process.argv.slice(1)) {
  const first = new Redis(url, { retryStrategy: null });
  const second = await createClient({ url, socket: { reconnectStrategy: false } }).connect();
  console.log(await first.incr('node'), await second.incr('node'));
  await Promise.all([first.quit(), second.close()]);
}`;

/** Python 3.13 sets these flags by default. The program sets them for any earlier version. */
const PYTHON_PROGRAM = `
import ssl, sys, redis
usual = ssl.create_default_context
def strict(*args, **options):
    context = usual(*args, **options)
    context.verify_flags |= ssl.VERIFY_X509_STRICT | ssl.VERIFY_X509_PARTIAL_CHAIN
    return context
ssl.create_default_context = strict
for url in sys.argv[2:]:
    print(redis.from_url(f"{url}?ssl_ca_certs={sys.argv[1]}", ssl_check_hostname=True).incr("python"))`;

describe('with a rediss:// URL and tls/ca.pem', () => {
  const cluster = new TempCluster();
  let gateway;
  beforeAll(async () => void (gateway = await startTlsGateway(cluster)));
  afterAll(() => cluster.dispose());

  describe.each(ROTATION_STEPS.map((step, round) => [...step, round]))(
    '%s',
    (_name, step, round) => {
      beforeAll(() => takeStep(cluster, step));

      it('ioredis and node-redis connect, and do not without the file', async () => {
        const words = ['--input-type=module', '-e', NODE_PROGRAM, ...gateway.urls];
        const run = (env) =>
          execa(process.execPath, words, { cwd: import.meta.dirname, env, reject: false });
        expect(await run({ NODE_EXTRA_CA_CERTS: gateway.authorityFile })).toMatchObject({
          stdout: `${4 * round + 1} ${4 * round + 2}\n${4 * round + 3} ${4 * round + 4}`,
        });
        expect((await run({})).stderr).toContain('UNABLE_TO_VERIFY_LEAF_SIGNATURE');
      });

      it.skipIf(!PYTHON)('redis-py connects under strict X.509 checks', async () => {
        const { stdout } = await execa(PYTHON, [
          '-c',
          PYTHON_PROGRAM,
          gateway.authorityFile,
          ...gateway.urls,
        ]);
        expect(stdout).toBe(`${2 * round + 1}\n${2 * round + 2}`);
      });
    },
  );
});
