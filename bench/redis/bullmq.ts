/** BullMQ from test/redis-clients/, with the types of the part that the benchmarks use. */

import { requireLibrary } from './ioredis.ts';

export interface Closable {
  on(event: 'error', listener: (error: Error) => void): this;
  waitUntilReady(): Promise<unknown>;
  close(isForced?: boolean): Promise<void>;
}

export interface Queue extends Closable {
  add(name: string, data: unknown, options: object): Promise<unknown>;
  addBulk(
    jobs: readonly { readonly name: string; readonly data: unknown; readonly opts?: object }[],
  ): Promise<unknown>;
  getJobCountByTypes(...types: readonly string[]): Promise<number>;
}

export interface Worker extends Closable {
  on(event: 'error', listener: (error: Error) => void): this;
  on(event: 'completed', listener: (job: { readonly data: { readonly id: number } }) => void): this;
}

interface BullMq {
  readonly Queue: new (name: string, options: object, backend?: unknown) => Queue;
  readonly Worker: new (
    name: string,
    perform: (job: { readonly data: number }) => void,
    options: object,
    backend?: unknown,
  ) => Worker;
  readonly createPostgresBackend: unknown;
  readonly runMigrations: (client: unknown) => Promise<unknown>;
}

export function loadBullMq(): BullMq {
  return requireLibrary('bullmq') as BullMq;
}
