/** The credentials that a holder of the token can ask a member for, and the messages that do so. */

import { createHash } from 'node:crypto';

import { messageCodec } from '../certificates/index.ts';
import { record, text } from '../../../core/base/codec/fields.ts';
import { nameField, type ClientOffer } from '../../../core/store/kv/model/access.ts';

/** The credential of `helm test`, which can write only the keys below its prefix. */
export const SMOKE_TEST_OFFER: ClientOffer = {
  role: 'writer',
  name: 'omnikv-smoke-test',
  prefix: 'omnikv-smoke-test/',
};

const ARCHIVER_NAME = /^archiver-[0-9a-f]{16}$/;

/** `place` identifies the archive. Its writer gets the same name after it has lost its directory. */
export function archiverName(place: string): string {
  return `archiver-${createHash('sha256').update(place).digest('hex').slice(0, 16)}`;
}

/** The rights that enrolment gives a name, or undefined if only an admin can give out that name. */
export function enrolmentOffer(name: string): ClientOffer | undefined {
  if (name === SMOKE_TEST_OFFER.name) return SMOKE_TEST_OFFER;
  return ARCHIVER_NAME.test(name) ? { role: 'admin', name, prefix: '' } : undefined;
}

const FAILURE = 'cannot exchange enrolment messages';

export const enrolmentRequestCodec = messageCodec(
  record<{ readonly name: string }>({ name: nameField }),
  FAILURE,
);

export const enrolmentResponseCodec = messageCodec(
  record<{ readonly invitation: string }>({ invitation: text(16 * 1024, 'invitation') }),
  FAILURE,
);
