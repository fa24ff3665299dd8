/**
 * How one operation of a batch or a shell ended.
 */

import { expect, it } from 'vitest';

import { runOperation, type Outcome } from '../../../src/cli/operations/operation-outcome.ts';
import type { Client, Value } from '../../../src/core/client/index.ts';
import { UnknownOutcomeError } from '../../../src/core/base/errors.ts';
import type { Operation } from '../../../src/core/store/kv/operations/index.ts';

it('a write that the cluster no longer remembers is unknown, and only a read can resolve it (K3)', async () => {
  const expired = new UnknownOutcomeError('forgotten', {
    code: 'OMNIKV_REQUEST_EXPIRED',
    requestId: `${'ab'.repeat(16)}@1`,
  });
  const client = { send: () => Promise.reject(expired) } as unknown as Client;
  const operation = { kind: 'increment', key: 'n', by: 1n } as const;
  const outcome = await runOperation(
    client,
    { kind: 'change', operation, requestId: undefined, node: undefined },
    { deadlineMs: 100, changesAs: 'oneShots' },
  );
  expect(outcome).toMatchObject({
    kind: 'unknown',
    error: { code: 'OMNIKV_REQUEST_EXPIRED', exit: 75, suggestions: ['omnikv get n'] },
  });
});

it('advises no read while a write without a request id can still take effect', async () => {
  const client = { send: () => Promise.reject(new UnknownOutcomeError('x')) } as unknown as Client;
  const operation = { kind: 'increment', key: 'n', by: 1n } as const;
  const change = { kind: 'change', operation, requestId: undefined, node: undefined } as const;
  expect(
    await runOperation(client, change, { deadlineMs: 100, changesAs: 'oneShots' }),
  ).toMatchObject({
    kind: 'unknown',
    error: { exit: 75, suggestions: [expect.stringContaining('may still take effect later')] },
  });
});

const five: Value = { kind: 'u64', value: 5n };
const six: Value = { kind: 'u64', value: 6n };
const text = (value: string): Value => ({ kind: 'text', value });
const put: Operation = { kind: 'put', key: 'k', value: six, condition: { kind: 'absent' } };
const cas = (expected: Value, replacement: Value): Operation => {
  return { kind: 'compareAndSet', key: 'k', expected, replacement };
};

it.each<readonly [Operation, Value, message: string, next: string]>([
  [put, text('alice'), '"k" already has a value: "alice" (version 9)', 'omnikv get k --meta'],
  [cas(five, six), text('5'), '"k" holds the text 5, not the number 5', 'omnikv cas k 5 6 --text'],
  [cas(text('5'), six), five, '"k" holds the number 5, not the text 5', 'omnikv cas k 5 6'],
  [cas(five, six), six, '"k" holds 6 at version 9, and 5 was asked for', 'omnikv get k --meta'],
])("a failed condition reports the key's actual state", async (operation, value, ...told) => {
  const reply = { kind: 'conditionFailed', actual: { value, version: 9 } };
  const client = { send: () => Promise.resolve(reply) } as unknown as Client;
  const change = { kind: 'change', operation, requestId: undefined, node: undefined } as const;
  const outcome = await runOperation(client, change, { deadlineMs: 100, changesAs: 'oneShots' });
  const { error } = outcome as Exclude<Outcome, { kind: 'ok' }>;
  expect([error.message, error.suggestions[0]]).toEqual(told);
});
