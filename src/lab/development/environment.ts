/** Keeps `omnikv dev` and its command away from the clusters that the user's shell knows. */

import { DEFAULT_REDIS_PORT } from '../../features/redis/cluster/redis-config.ts';
import type { DevServer } from './dev-server.ts';

/** These name or unlock a cluster, for omnikv, for redis-cli, or by the convention of frameworks. */
const INHERITED = [
  'OMNIKV_DIR',
  'OMNIKV_URL',
  'OMNIKV_TOKEN',
  'OMNIKV_REDIS_PASSWORD',
  'REDISCLI_AUTH',
  'REDIS_URL',
  'REDIS_HOST',
  'REDIS_PORT',
  'REDIS_USERNAME',
  'REDIS_PASSWORD',
];

/** Call this before anything reads the environment, or starts a process. */
export function forgetOtherClusters(): void {
  for (const name of INHERITED) Reflect.deleteProperty(process.env, name);
}

export function variablesOf({ url, port, cluster }: DevServer): NodeJS.ProcessEnv {
  return {
    REDIS_URL: url,
    REDIS_HOST: '127.0.0.1',
    REDIS_PORT: String(port),
    OMNIKV_DIR: cluster.layout.directory,
  };
}

/** The names of an application's own variables, such as CELERY_BROKER_URL, that lead to another Redis. */
export function otherRedisVariables({ port }: DevServer): string[] {
  const ownHosts = ['127.0.0.1', 'localhost', '[::1]'].map((host) => `${host}:${port}`);
  return Object.entries(process.env).flatMap(([name, value = '']) => {
    if (!/^rediss?:\/\//.test(value) || !URL.canParse(value)) return [];
    const url = new URL(value);
    return ownHosts.includes(`${url.hostname}:${url.port || DEFAULT_REDIS_PORT}`) ? [] : [name];
  });
}
