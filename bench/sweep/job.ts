/** What a row of the sweep is given, and what it provides. */

import type { Prng } from '../../src/lab/simulator/base/prng.ts';
import type { RedisClient } from '../redis/ioredis.ts';
import type { Servers } from '../redis/servers.ts';

/** One of the compared systems. */
export interface Side extends Servers {
  readonly name: string;
  readonly directory: string;
  /** The built checkout of omnikv, or undefined for Redis. */
  readonly rootPath: string | undefined;
}

export interface Setting {
  readonly side: Side;
  /** The number of keys or elements. */
  readonly size: number;
  /** Every side draws the same numbers. */
  readonly prng: Prng;
  /** An empty directory. */
  readonly scratch: string;
  /** Opens a connection, which is closed after the row. */
  readonly openRedis: () => RedisClient;
}

export interface Job {
  /** Does some operations, and returns their number. */
  readonly run: () => Promise<number> | number;
  /** Restores the input before each `run`. Its time is not counted. */
  readonly reset?: () => Promise<unknown>;
  readonly close?: () => Promise<unknown>;
}

export interface SweepRow {
  readonly name: string;
  /** Decides whose CPU time counts, and whether Redis can run the row. */
  readonly through: 'redis' | 'command line' | 'client' | 'library';
  readonly measuresStall?: boolean;
  /** Returns undefined if the side lacks the feature. */
  readonly prepare: (setting: Setting) => Promise<Job | undefined>;
}

export function times<Item>(count: number, create: (at: number) => Item): Item[] {
  return Array.from({ length: count }, (_, at) => create(at));
}
