/** The connections of ioredis that docs/redis/connecting.md recommends. run.sh describes the variables. */

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const { env } = process;
/** The lab's image has the libraries in /app, and the tests have them in test/redis-clients. */
export const requireLibrary = createRequire(`${env.LIBRARIES ?? '/app'}/`);
const { Cluster, Redis } = requireLibrary('ioredis');

const safe = { autoResendUnfulfilledCommands: false, socketTimeout: 30_000 };
const tls = env.CA_FILE && { ca: readFileSync(env.CA_FILE) };
const login = { username: env.REDIS_USER, password: env.REDIS_PASSWORD, tls };
const seeds = () => env.SEEDS.split(',').map((host) => ({ host, port: 6379 }));

/** Each function returns a `connection` for BullMQ. */
export const CONNECTIONS = {
  beside: () => ({ url: env.REDIS_URL, autoResendUnfulfilledCommands: false }),
  service: () => ({ host: env.SERVICE, port: 6379, ...login, ...safe }),
  sentinel: () => ({
    name: 'mymaster',
    sentinels: seeds(),
    ...login,
    sentinelUsername: login.username,
    sentinelPassword: login.password,
    sentinelTLS: tls,
    enableTLSForSentinelMode: true,
    failoverDetector: true,
    connectTimeout: 3_000,
    sentinelCommandTimeout: 3_000,
    ...safe,
  }),
  cluster: () =>
    new Cluster(seeds(), {
      dnsLookup: (host, done) => done(null, host),
      slotsRefreshInterval: 5_000,
      slotsRefreshTimeout: 3_000,
      // If this check reaches a lost primary, `connect()` never settles, and BullMQ's worker awaits it.
      enableReadyCheck: false,
      redisOptions: { ...login, connectTimeout: 3_000, socketTimeout: 30_000 },
    }),
};

export function connect(way) {
  const connection = CONNECTIONS[way]();
  if (way === 'cluster') return connection;
  return way === 'beside' ? new Redis(connection.url, connection) : new Redis(connection);
}
