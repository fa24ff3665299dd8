/**
 * The request and the response that redeem an invitation, inside its TLS connection. Each begins
 * with the number of its format. The invited host sends a public key, and never a private one.
 */

import type { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { DecodeFailure } from '../codec/decode-failure.js';
import { decodeAll } from '../codec/decoded.js';
import { optional, pid, record, text, uint, type Field } from '../codec/fields.js';
import type { Timing } from '../config/templates.js';
import { OmnikvError } from '../errors.js';
import {
  addressField,
  offerField,
  ROSTER_FIELDS,
  type Offer,
  type Roster,
} from '../kv/model/access.js';

export interface RedeemRequest {
  readonly publicKey: string;
  /** The address of a new node; undefined for a client. */
  readonly address: string | undefined;
}

export interface NodeWelcome {
  readonly pid: number;
  /** The private key of the CA, with which the new node can invite others. */
  readonly authorityKey: string;
  /** The new node copies the timeouts, so that all nodes agree on them. */
  readonly timing: Timing;
}

export interface Welcome {
  readonly clusterId: string;
  readonly offer: Offer;
  readonly certificate: string;
  readonly authorityCertificate: string;
  /** The nodes, as the answering node knew them at log index `idx`. */
  readonly roster: Roster & { readonly idx: number };
  /** Undefined for a client. */
  readonly node: NodeWelcome | undefined;
}

const FORMAT = 1;
const pem = text(16 * 1024, 'PEM block');

export const redeemRequestCodec = codecOf(
  record<RedeemRequest>({ publicKey: pem, address: optional(addressField) }),
);

export const welcomeCodec = codecOf(
  record<Welcome>({
    clusterId: text(32, 'cluster id'),
    offer: offerField,
    certificate: pem,
    authorityCertificate: pem,
    roster: record({ idx: uint, ...ROSTER_FIELDS }),
    node: optional(
      record<NodeWelcome>({
        pid,
        authorityKey: pem,
        timing: record<Timing>({
          tickMs: uint,
          electionTickTimeout: uint,
          resendMessageTickTimeout: uint,
          flushBatchTickTimeout: uint,
        }),
      }),
    ),
  }),
);

function codecOf<T>(field: Field<T>) {
  const read = (reader: ByteReader): T => {
    const format = reader.uint();
    if (format !== FORMAT) throw new DecodeFailure(`format ${format} is not known`);
    return field.read(reader);
  };
  return {
    encode(value: T): Uint8Array {
      const writer = new ByteWriter(new Uint8Array(1024));
      writer.uint(FORMAT);
      field.write(writer, value);
      return writer.finish();
    },
    /** Throws `OMNIKV_PROTOCOL`. */
    decode(bytes: Uint8Array): T {
      const decoded = decodeAll(bytes, read);
      if (decoded.ok) return decoded.value;
      const message = `the invitation cannot be redeemed: ${decoded.error.reason}`;
      throw new OmnikvError('OMNIKV_PROTOCOL', message, {
        suggestions: ['Install the same version of omnikv on both hosts.'],
      });
    },
  };
}
