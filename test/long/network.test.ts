/**
 * Real networks: a long silent partition, and a burst of connections. These need an idle machine.
 */

import { createInterface } from 'node:readline';
import { describe, expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import { backoff } from '../../src/core/base/backoff.ts';
import { bytesOfHex } from '../../src/core/base/bytes.ts';
import { readCredentials } from '../../src/features/hosts/certificates/index.ts';
import { tcpEndpoint } from '../../src/core/base/endpoint.ts';
import { packagePath } from '../../src/core/base/package-path.ts';
import { epochMs, sleep } from '../../src/core/base/platform/node/real-time.ts';
import { Prng, seededRandom } from '../../src/lab/simulator/base/prng.ts';
import { Hosts, lacksHosts, type Host } from '../support/hosts.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';
import { TlsWorld } from '../features/hosts/tls/tls-fixtures.ts';

const CUT_MS = 30_000;
const ELECTION_TIMEOUT_MS = 300;

/** Writes one key after another, and prints the time of each success. */
const WRITER = `
const { connect } = require(${JSON.stringify(packagePath('dist/cjs/client.cjs'))});
connect().then(async (kv) => {
  for (;;) {
    await kv.put('k', 'v').then(() => console.log(String(Date.now())), () => {});
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
});`;

function startWriter(host: Host): number[] {
  const successes: number[] = [];
  const { child } = host.spawn([process.execPath, '-e', WRITER]);
  createInterface(child.stdout!).on('line', (line) => successes.push(Number(line)));
  return successes;
}

describe.skipIf(lacksHosts())('a silent partition of 30 s', () => {
  it(
    'delays the first write after its end by at most three election timeouts',
    { timeout: 300_000 },
    async () => {
      const hosts = await Hosts.create(['db1', 'db2', 'db3', 'app']);
      onTestFinished(() => hosts.close());
      const first = hosts.get('db1');
      const invite = async (...words: string[]): Promise<string> => {
        return String((await first.json('invite', ...words)).invitation);
      };
      await first.ok('init', '--nodes', '1', '--listen', 'db1');
      await first.ok('start');
      for (const name of ['db2', 'db3']) {
        await hosts.get(name).ok('join', await invite('node'), '--listen', name);
        await hosts.get(name).ok('start');
      }
      await hosts.get('app').ok('join', await invite('writer', 'app'));
      const writers = { db3: startWriter(hosts.get('db3')), app: startWriter(hosts.get('app')) };
      await until(() => writers.db3.length > 0 && writers.app.length > 0, 'both write');

      for (const name of ['db1', 'db2']) hosts.cut('db3', name);
      for (const name of ['db1', 'db2', 'db3']) hosts.cut('app', name);
      await sleep(CUT_MS);
      const healingAtMs = epochMs();
      hosts.heal();
      const healedAtMs = epochMs();

      for (const [name, successes] of Object.entries(writers)) {
        const firstAtMs = await until(() => successes.find((atMs) => atMs > healingAtMs), name);
        const delayMs = Math.max(0, firstAtMs - healedAtMs);
        console.log(
          `${name}: first write ${delayMs} ms after a heal that took ${healedAtMs - healingAtMs} ms`,
        );
        expect.soft(delayMs).toBeLessThanOrEqual(3 * ELECTION_TIMEOUT_MS);
      }
    },
  );
});

describe('a burst of connections', () => {
  /** Every client must connect within this many attempts. The pause between them doubles. */
  const MAX_ATTEMPTS = 7;

  it('causes no election: 400 clients that reconnect at once, among garbage', async () => {
    const cluster = new TempCluster();
    onTestFinished(() => cluster.dispose());
    const [port = 0] = await freePorts(1);
    await cluster.ok('init', '--listen', `127.0.0.44:${port}`);
    await cluster.ok('start');
    const before = await cluster.json('leader');
    const leader = Number(before.leader);
    const endpoint = tcpEndpoint('127.0.0.44', port + leader - 1);
    const credentials = readCredentials(
      cluster.path('data/node1/node.pem'),
      cluster.path('tls/ca.pem'),
    );
    const clusterId = bytesOfHex(credentials.identity.clusterId);

    const random = seededRandom(new Prng(1));

    for (let round = 0; round < 3; round++) {
      const world = new TlsWorld();
      const startMs = epochMs();
      for (let count = 0; count < 300; count++) {
        world.plain(endpoint).write(new Uint8Array(count).fill(count % 2 === 0 ? 0x16 : count));
      }
      // One process plays all clients, and on a slow machine it cannot finish their handshakes within
      // the node's timeout. The retries therefore spread out until the machine keeps up with them.
      const connect = async (): Promise<void> => {
        for (let failureCount = 0; ; failureCount++) {
          const hello = await world.client(endpoint, credentials, { clusterId });
          if ('appliedIdx' in hello) return;
          if (!['OMNIKV_UNREACHABLE', 'OMNIKV_TOO_MANY_CLIENTS'].includes(hello.code)) throw hello;
          expect(failureCount + 1, `failed attempts, the last with ${hello.code}`).toBeLessThan(
            MAX_ATTEMPTS,
          );
          await sleep(backoff(failureCount, 1_000, 120_000, random));
        }
      };
      await Promise.all(Array.from({ length: 400 }, connect));
      console.log(`400 clients connected in ${epochMs() - startMs} ms`);
      await world.close();
    }

    expect(await cluster.json('leader')).toEqual(before);
  });
});
