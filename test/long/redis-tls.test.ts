/** go-redis and Jedis accept the gateway's certificate. Go and Maven download them on the first run. */

import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { TempCluster } from '../support/temp-cluster.ts';
import {
  ROTATION_STEPS,
  startTlsGateway,
  takeStep,
  type TlsGateway,
} from '../support/tls-gateway.ts';

const cwd = join(import.meta.dirname, 'tls-clients');
const lacks = (program: string, flag: string) => spawnSync(program, [flag]).error !== undefined;

describe('with a rediss:// URL and tls/ca.pem', { timeout: 600_000 }, () => {
  const cluster = new TempCluster();
  let gateway: TlsGateway;
  beforeAll(async () => void (gateway = await startTlsGateway(cluster)));
  afterAll(() => cluster.dispose());

  const counts = new Map<string, number>();

  async function expectCounts(program: string, words: readonly string[], env = {}): Promise<void> {
    for (const url of gateway.urls) {
      counts.set(program, (counts.get(program) ?? 0) + 1);
      const { stdout } = await execa(program, words, { cwd, env: { ...env, REDIS_URL: url } });
      expect(stdout).toBe(String(counts.get(program)));
    }
  }

  describe.each(ROTATION_STEPS)('%s', (_name, step) => {
    beforeAll(() => takeStep(cluster, step));

    it.skipIf(lacks('go', 'version'))('go-redis connects', async () => {
      await execa('go', ['build', '-o', cluster.path('go-client'), '.'], { cwd });
      await expectCounts(cluster.path('go-client'), [], { SSL_CERT_FILE: gateway.authorityFile });
    });

    it.skipIf(lacks('mvn', '--version'))('Jedis connects', async () => {
      const [classPath, store] = [cluster.path('class-path'), cluster.path('ca.p12')];
      await execa({
        cwd,
      })`mvn -q -B validate dependency:build-classpath -Dmdep.outputFile=${classPath}`;
      rmSync(store, { force: true });
      // keytool reads only the first certificate of a file.
      const parts = readFileSync(gateway.authorityFile, 'utf8').split(/(?=-----BEGIN)/);
      for (const [alias, input] of parts.entries()) {
        await execa({
          input,
        })`keytool -importcert -noprompt -alias ca${alias} -keystore ${store} -storepass changeit`;
      }
      await expectCounts('java', [
        `-Djavax.net.ssl.trustStore=${store}`,
        '-Djavax.net.ssl.trustStorePassword=changeit',
        `--class-path=${readFileSync(classPath, 'utf8')}`,
        'Client.java',
      ]);
    });
  });
});
