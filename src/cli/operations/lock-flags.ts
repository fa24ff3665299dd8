/** The flags of `omnikv lock`, and the lock that they describe. */

import { string } from '@oclif/core/flags';
import { omnikv } from '../../core/base/advice/index.ts';
import type { Client } from '../../core/client/index.ts';
import { MIN_LOCK_TTL_MS } from '../../core/client/kv/call-check.ts';
import { KvHandle } from '../../core/client/kv/kv-handle.ts';
import type { Lock } from '../../core/client/kv/kv.ts';
import { DEFAULT_LOCK_TTL_MS } from '../../core/client/kv/locks.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { MAX_TICKETS } from '../../core/store/kv/model/format-constants.ts';
import { byDefault, countFlag, durationFlag } from '../base/flags.ts';
import { parseDuration } from '../base/units.ts';

export type { Lock };

const DEFAULT_KILL_AFTER_MS = 10_000;

export const lockFlags = {
  ttl: durationFlag({
    description: 'how long the lock outlives this process if it dies',
    parse: async (text) => await Promise.resolve(parseTtl(text)),
    ...byDefault(DEFAULT_LOCK_TTL_MS),
  }),
  wait: durationFlag({
    description: 'give up after this time; 0 does not wait (default: no limit)',
    parse: async (text) =>
      await Promise.resolve(/^0(?:m?s)?$/.test(text) ? 0 : parseDuration(text)),
  }),
  'kill-after': durationFlag({
    description: 'how long the other processes of a stopped COMMAND get before SIGKILL',
    ...byDefault(DEFAULT_KILL_AFTER_MS),
  }),
  limit: countFlag({
    command: 'lock',
    name: 'limit',
    max: MAX_TICKETS,
    typical: 1,
    placeholders: ['NAME', '--', 'COMMAND'],
    description: 'how many may hold the lock at once',
  }),
  label: string({ description: 'what `lock list` shows for this holder', helpValue: 'TEXT' }),
};

interface LockFlags {
  readonly ttl: number;
  readonly wait: number | undefined;
  readonly limit: number;
  readonly label: string | undefined;
  readonly timeout: number;
}

export interface Locker {
  acquire(name: string, signal: AbortSignal): Promise<Lock>;
  /** Releases the lock and closes the client. */
  close(): Promise<void>;
}

export function openLocks(client: Client, { ttl, wait, limit, label, timeout }: LockFlags): Locker {
  const kv = new KvHandle(client, { deadlineMs: timeout });
  return {
    acquire: (name, signal) =>
      kv.semaphore(name, limit, { ttlMs: ttl, waitMs: wait, label, signal }),
    close: () => kv.close(),
  };
}

function parseTtl(text: string): number {
  const ttlMs = parseDuration(text);
  if (ttlMs >= MIN_LOCK_TTL_MS) return ttlMs;
  throw new OmnikvError('OMNIKV_USAGE', `--ttl is at least ${MIN_LOCK_TTL_MS}ms, not ${text}`, {
    suggestions: [omnikv`lock NAME --ttl 10s -- COMMAND`],
  });
}
