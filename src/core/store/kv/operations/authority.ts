/** The steps of a rotation of the certificate authority, which an `access` operation carries. */

import { bool, oneOf, pid, record, uint, type Field } from '../../../base/codec/fields.ts';
import {
  hashField,
  MAX_AUTHORITY_NAME_BYTES,
  publicAuthorityField,
  type PublicAuthority,
} from '../model/authority.ts';
import { MAX_AUTHORITY_CERTIFICATE_BYTES } from '../model/format-constants.ts';
import { usage, type Violation } from '../model/validate.ts';

/**
 * A step with a `phaseIdx` counts only in the phase that began at that index, which is 0 before the
 * first rotation. A step with a `nextId` counts only in the rotation towards that authority.
 */
export type AuthorityStep =
  | {
      readonly kind: 'rotate';
      readonly phaseIdx: number;
      readonly current: PublicAuthority;
      readonly next: PublicAuthority;
      readonly nowMs: number;
    }
  | { readonly kind: 'confirm'; readonly phaseIdx: number; readonly pid: number }
  | { readonly kind: 'switch'; readonly phaseIdx: number; readonly isForced: boolean }
  | { readonly kind: 'back'; readonly phaseIdx: number }
  | { readonly kind: 'finish'; readonly phaseIdx: number }
  /** Allows a certificate of the next authority for this key of a client. */
  | {
      readonly kind: 'issue';
      readonly nextId: string;
      readonly serial: number;
      readonly keyHash: string;
    }
  /** The client has presented its new certificate. */
  | { readonly kind: 'renewed'; readonly nextId: string; readonly serial: number }
  /** A client has presented the old certificate after the entry at `renewedIdx`. */
  | {
      readonly kind: 'lapsed';
      readonly nextId: string;
      readonly serial: number;
      readonly renewedIdx: number;
    };

type StepKind = AuthorityStep['kind'];
export type StepOf<Kind extends StepKind> = Extract<AuthorityStep, { kind: Kind }>;

const stepKind = oneOf<StepKind>(
  { rotate: 1, confirm: 2, switch: 3, back: 4, finish: 5, issue: 6, renewed: 7, lapsed: 8 },
  'step of a rotation',
);

const FIELDS: { readonly [Kind in StepKind]: Field<Omit<StepOf<Kind>, 'kind'>> } = {
  rotate: record({
    phaseIdx: uint,
    current: publicAuthorityField,
    next: publicAuthorityField,
    nowMs: uint,
  }),
  confirm: record({ phaseIdx: uint, pid }),
  switch: record({ phaseIdx: uint, isForced: bool }),
  back: record({ phaseIdx: uint }),
  finish: record({ phaseIdx: uint }),
  issue: record({ nextId: hashField, serial: uint, keyHash: hashField }),
  renewed: record({ nextId: hashField, serial: uint }),
  lapsed: record({ nextId: hashField, serial: uint, renewedIdx: uint }),
};

export const authorityStepField: Field<AuthorityStep> = {
  write: (writer, step) => {
    stepKind.write(writer, step.kind);
    (FIELDS[step.kind] as Field<object>).write(writer, step);
  },
  read: (reader) => {
    const kind = stepKind.read(reader);
    return { kind, ...FIELDS[kind].read(reader) } as AuthorityStep;
  },
};

export function checkStep(step: AuthorityStep): Violation | undefined {
  if (step.kind === 'rotate') return checkAuthority(step.current) ?? checkAuthority(step.next);
  if (!('nextId' in step)) return undefined;
  return checkKeyId(step.nextId) ?? (step.kind === 'issue' ? checkKeyId(step.keyHash) : undefined);
}

export function checkKeyId(id: string): Violation | undefined {
  return /^[0-9a-f]{64}$/.test(id) ? undefined : usage('the hash of a key is 64 hex digits');
}

function checkAuthority({ id, name, certificate }: PublicAuthority): Violation | undefined {
  const fits =
    name.length <= MAX_AUTHORITY_NAME_BYTES &&
    certificate.length <= MAX_AUTHORITY_CERTIFICATE_BYTES;
  if (fits && /^[\n -~]*$/.test(name + certificate)) return checkKeyId(id);
  return usage(
    `an authority has a name of at most ${MAX_AUTHORITY_NAME_BYTES} and a certificate of at most ${MAX_AUTHORITY_CERTIFICATE_BYTES} ASCII characters`,
  );
}
