/** ioredis from test/redis-clients/. It is loaded at run time, because `npm ci` does not install it. */

import { createRequire } from 'node:module';

export interface RedisClient {
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<string | null>;
  incr(key: string): Promise<number>;
  call(...args: readonly string[]): Promise<unknown>;
  callBuffer(...args: readonly string[]): Promise<unknown>;
  pipeline(calls: readonly (readonly unknown[])[]): { exec(): Promise<[Error | null, unknown][]> };
  sendCommand(command: { readonly name: string }, stream?: unknown): Promise<unknown>;
  on(event: 'error', listener: () => void): RedisClient;
  disconnect(): void;
}

export interface HostAndPort {
  readonly host: string;
  readonly port: number;
}

export type RedisAddress =
  | { readonly path: string }
  | HostAndPort
  | {
      readonly name: string;
      readonly sentinels: readonly HostAndPort[];
      readonly natMap: Readonly<Record<string, HostAndPort>>;
    };

export const requireLibrary = createRequire(
  new URL('../../test/redis-clients/package.json', import.meta.url),
);

/** The client reconnects by itself. */
export function openRedis(address: RedisAddress, options: object = {}): RedisClient {
  const { Redis } = requireLibrary('ioredis') as {
    Redis: new (address: RedisAddress) => RedisClient;
  };
  return new Redis({ ...address, ...options }).on('error', () => undefined);
}

export async function withRedis<R>(
  address: RedisAddress,
  use: (client: RedisClient) => Promise<R>,
): Promise<R> {
  const client = openRedis(address);
  try {
    return await use(client);
  } finally {
    client.disconnect();
  }
}

export async function infoField(client: RedisClient, name: string): Promise<string | undefined> {
  return new RegExp(`^${name}:(.*)\r$`, 'm').exec(String(await client.call('INFO')))?.[1];
}
