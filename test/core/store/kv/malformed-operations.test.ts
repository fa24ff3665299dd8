/** Encodings that no encoder produces, and that the fuzzer rarely reaches. */

import { expect, it } from 'vitest';

import { ByteReader } from '../../../../src/core/base/codec/byte-reader.ts';
import { ByteWriter } from '../../../../src/core/base/codec/byte-writer.ts';
import { readExpiry } from '../../../../src/core/store/kv/model/expiry.ts';
import { readOperation, writeOperation } from '../../../../src/core/store/kv/operations/index.ts';
import { operationReply } from '../../../../src/core/store/kv/operations/reply-codec.ts';

function encoded<T>(write: (writer: ByteWriter, value: T) => void, value: T): number[] {
  const writer = new ByteWriter(new Uint8Array(256));
  write(writer, value);
  return [...writer.finish()];
}

const readerOf = (bytes: number[]) => new ByteReader(Uint8Array.from(bytes));

it('rejects an expiry that starts a TTL of 0', () => {
  expect(() => readExpiry(readerOf([1, 0]))).toThrow('a TTL of 0');
});

it.each(['renew', 'release'] as const)('rejects a %s without tickets', (kind) => {
  const bytes = encoded(writeOperation, { kind, tickets: [7] });
  expect(() => readOperation(readerOf([...bytes.slice(0, -2), 0]))).toThrow('no tickets');
});

it('rejects a put that both sets and keeps the TTL', () => {
  const put = {
    kind: 'put',
    key: 'a',
    value: { kind: 'u64', value: 1n },
    condition: undefined,
    ttlMs: 'keep',
  } as const;
  const bytes = encoded(writeOperation, put);
  expect(() => readOperation(readerOf([...bytes.slice(0, -1), 100]))).toThrow(
    'a TTL that is set and kept',
  );
});

it('rejects a transaction with a check that has no condition', () => {
  const bytes = encoded(writeOperation, {
    kind: 'transaction',
    onError: 'abort',
    checks: [{ kind: 'key', key: 'a', condition: { kind: 'absent' } }],
    statements: [],
  });
  // The condition's code comes before the number of statements, and 0 means none.
  expect(() => readOperation(readerOf([...bytes.slice(0, -2), 0, 0]))).toThrow(
    'a check without a condition',
  );
});

it('rejects a transaction that was aborted by a successful statement', () => {
  const reply = { kind: 'aborted', at: 0, reply: { kind: 'stored', version: 1 } } as never;
  expect(() => operationReply.read(readerOf(encoded(operationReply.write, reply)))).toThrow(
    'stored does not abort a transaction',
  );
});

it('rejects a quota that is both set and kept', () => {
  const eviction = { keepsQuota: false, policy: 'noeviction', db: 0 } as const;
  const bytes = encoded(writeOperation, { kind: 'setQuota', quotaBytes: 2 ** 30, eviction });
  // The flag comes before the policy and the database.
  expect(() => readOperation(readerOf(bytes.with(-3, 1)))).toThrow('a quota that is set and kept');
});
