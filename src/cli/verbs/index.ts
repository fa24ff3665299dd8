/** The table of all verbs. */

import { keysOf as keysOfWrite, type Operation } from '../../core/kv/operations/index.js';
import { GET, SCAN } from './reads.js';
import type { KeyOperation, Verb } from './verb.js';
import { CAS, DEL, INCR, PUT } from './writes.js';

export type { KeyOperation } from './verb.js';

type VerbKind = Extract<Operation['kind'], 'put' | 'delete' | 'increment' | 'compareAndSet'>;

/** An operation that has no verb here does not compile. Help lists the verbs in this order. */
const VERB_OF: { readonly [K in VerbKind]: Verb & { readonly kind: K } } & Record<
  Exclude<KeyOperation['kind'], 'change'>,
  Verb
> = { put: PUT, get: GET, delete: DEL, increment: INCR, compareAndSet: CAS, scan: SCAN };

export const VERBS: ReadonlyMap<string, Verb> = new Map(
  Object.values(VERB_OF).map((verb) => [verb.name, verb]),
);

export const VERB_NAMES = [...VERBS.keys()];

export function verbOf(request: KeyOperation): Verb {
  return VERB_OF[request.kind === 'change' ? (request.operation.kind as VerbKind) : request.kind];
}

/** The distinct keys of a request. A scan names none. */
export function keysOf(request: KeyOperation): readonly string[] {
  if (request.kind === 'scan') return [];
  return request.kind === 'get' ? [request.key] : [...new Set(keysOfWrite(request.operation))];
}
