/**
 * How `omnikv entries` prints the operations of a custom state machine, which a program defines
 * with `defineMachine`, and of the Redis gateway. Users cannot type them.
 */

import type { Apply, Enroll } from '../../core/store/kv/operations/machine.ts';
import type { RedisBatch } from '../../core/store/kv/operations/redis.ts';
import type { PrintedForm, WriteRequest } from '../syntax/verb.ts';

export const APPLY: PrintedForm<WriteRequest & { readonly operation: Apply }> = {
  name: 'apply',
  args: { words: { type: 'keys', description: 'the encoded command' } },
  flags: {},
  valuesOf: ({ operation }) => ({ words: [operation.command] }),
};

export const ENROLL: PrintedForm<WriteRequest & { readonly operation: Enroll }> = {
  name: 'enroll',
  args: { words: { type: 'keys', description: 'the id and the address of a new node' } },
  flags: {},
  valuesOf: ({ operation }) => ({ words: [String(operation.pid), operation.address] }),
};

export const REDIS: PrintedForm<WriteRequest & { readonly operation: RedisBatch }> = {
  name: 'redis',
  args: { words: { type: 'keys', description: 'the size of the batch in bytes' } },
  flags: {},
  valuesOf: ({ operation }) => ({ words: [String(operation.batch.length)] }),
};
