/** The table of all verbs: the operations that users can type, such as `put` and `scan`. */

import { assert } from '../../core/base/assert.ts';
import type { Operation } from '../../core/store/kv/operations/index.ts';
import { ACCESS } from './access-form.ts';
import { EXPIRE } from './expire.ts';
import { formatRequest } from '../syntax/format-request.ts';
import { GET } from './get.ts';
import { ACQUIRE, RELEASE, RENEW } from './lock-forms.ts';
import { APPLY, ENROLL, REDIS } from './machine-forms.ts';
import { MGET } from './mget.ts';
import { QUOTA } from './quota.ts';
import { SCAN } from './scan.ts';
import { TRANSACTION } from './transaction.ts';
import type { KeyOperation, PrintedForm, Verb } from '../syntax/verb.ts';
import { CAS, DECR, DEL, INCR, PUT } from './writes.ts';

export { keysOf, type KeyOperation } from '../syntax/verb.ts';

/** An operation that users cannot type has only a printed form, for `omnikv entries`. */
type Row = Verb | PrintedForm<KeyOperation>;

/** An operation without a row here does not compile. The shell's `help` uses this order. */
const ROWS: Record<Operation['kind'] | Exclude<KeyOperation['kind'], 'change'>, Row> = {
  put: PUT,
  get: GET,
  getMany: MGET,
  delete: DEL,
  increment: INCR,
  decrement: DECR,
  compareAndSet: CAS,
  touch: EXPIRE,
  scan: SCAN,
  transaction: TRANSACTION,
  setQuota: QUOTA,
  usage: QUOTA,
  acquire: ACQUIRE,
  renew: RENEW,
  release: RELEASE,
  access: ACCESS,
  apply: APPLY,
  enroll: ENROLL,
  redis: REDIS,
};

const NAMED_VERBS = [...new Set(Object.values(ROWS))].filter(isVerb);

export const VERB_NAMES = NAMED_VERBS.map(({ name }) => name);

/** The verbs by name or alias. */
export const VERBS: ReadonlyMap<string, Verb> = new Map<string, Verb>([
  ...NAMED_VERBS.map((verb) => [verb.name, verb] as const),
  ['txn', TRANSACTION],
]);

export function verbOf(request: KeyOperation): Verb {
  const row = rowOf(request);
  assert(isVerb(row), 'a request that is run was built by a verb');
  return row;
}

/**
 * A request as a line. `batch` and `shell` read it back, unless users cannot type the operation, as
 * with those on locks, on access rights and of a custom state machine.
 */
export function formatOperation(request: KeyOperation): string {
  return formatRequest(rowOf(request), request);
}

function rowOf(request: KeyOperation): Row {
  return ROWS[request.kind === 'change' ? request.operation.kind : request.kind];
}

function isVerb(row: Row): row is Verb {
  return 'run' in row;
}
