/**
 * Encodes control messages. They share the frame and the envelope of the protocol's messages
 * (wire/peer-codec.ts), and have the kinds from 64 on:
 *
 *     from | kind | to | configuration id | the fields of the kind
 */

import { decodeAll, type Decoded } from '../../../base/codec/decoded.ts';
import {
  list,
  oneOf,
  optional,
  pid,
  record,
  text,
  uint,
  type Field,
  type Fields,
} from '../../../base/codec/fields.ts';
import { MAX_CLUSTER_NAME_BYTES, MAX_PEER_FRAME_BYTES, MAX_PID } from '../../../base/limits.ts';
import type { Configuration } from '../../../base/membership.ts';
import { beginFrame, endFrame, FRAME_KIND } from '../../wire/frame.ts';
import {
  CHUNK_BYTES,
  type ControlBody,
  type ControlMessage,
  type ServerReport,
} from './control-messages.ts';

const kind = oneOf<ControlBody['kind']>(
  { hello: 64, helloReply: 65, snapshotRequest: 66, snapshotChunk: 67 },
  'message kind',
);

const configuration = optional(
  record<Configuration>({
    configurationId: uint,
    members: list(pid, MAX_PID),
    readQuorumSize: uint,
    writeQuorumSize: uint,
    sinceIdx: uint,
    lastPid: pid,
  }),
);

const base64: Field<string> = {
  write: (writer, value) => writer.bytes(Buffer.from(value, 'base64')),
  read: (reader) => Buffer.from(reader.view(CHUNK_BYTES, 'chunk')).toString('base64'),
};

const REPORT: Fields<ServerReport> = {
  clusterName: text(MAX_CLUSTER_NAME_BYTES, 'cluster name'),
  runId: uint,
  configuration,
  decidedIdx: uint,
  durableIdx: uint,
};
const REQUEST = { snapshotIdx: uint, digest: uint, chunk: uint };

const BODIES: { readonly [Body in ControlBody as Body['kind']]: Field<Omit<Body, 'kind'>> } = {
  hello: record({ ...REPORT, entryDigest: optional(uint) }),
  helloReply: record({ ...REPORT, toRunId: uint, otherRunIdx: uint }),
  snapshotRequest: record(REQUEST),
  snapshotChunk: record({ ...REQUEST, configuration, base64 }),
};

/** A size estimate for everything but a chunk's bytes. The buffer grows if needed. */
const FIELDS_BYTES = 128;

export function encodeControlMessage({
  from,
  to,
  configurationId,
  body,
}: ControlMessage): Uint8Array {
  const writer = beginFrame(
    FIELDS_BYTES + (body.kind === 'snapshotChunk' ? body.base64.length : 0),
  );
  writer.uint(from);
  kind.write(writer, body.kind);
  writer.uint(to);
  writer.uint(configurationId);
  const fields: Field<object> = BODIES[body.kind];
  fields.write(writer, body);
  return endFrame(writer, FRAME_KIND.peerMessage, MAX_PEER_FRAME_BYTES);
}

export function decodeControlMessage(bytes: Uint8Array): Decoded<ControlMessage> {
  return decodeAll(bytes, (reader) => {
    const from = pid.read(reader);
    const name = kind.read(reader);
    const to = pid.read(reader);
    const configurationId = reader.uint();
    const body = { kind: name, ...BODIES[name].read(reader) } as ControlBody;
    return { configurationId, from, to, body };
  });
}
