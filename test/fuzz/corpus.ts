/** Valid bodies of every kind, each with its decoder and the positions of its fields. */

import * as fc from 'fast-check';

import {
  MAX_CLIENT_FRAME_BYTES,
  MAX_HANDSHAKE_BYTES,
  MAX_PEER_FRAME_BYTES,
  MAX_PSK_FRAME_BYTES,
} from '../../src/core/base/limits.ts';
import { protocolError } from '../../src/core/base/codec/decoded.ts';
import { OmnikvError } from '../../src/core/base/errors.ts';
import type { MessageCodec } from '../../src/features/hosts/certificates/index.ts';
import { PORT_SERVICES } from '../../src/features/hosts/port-services/index.ts';
import type { Decoded } from '../../src/core/store/wire/index.ts';
import {
  decodeClientRequest,
  decodeCommand,
  decodeHello,
  decodeHelloReply,
  decodeRelay,
  decodeServerReply,
  encodeClientRequest,
  encodeCommand,
  encodeHello,
  encodeHelloReply,
  encodeRelay,
  encodeServerReply,
} from '../../src/core/store/wire/index.ts';
import { decodePeerMessage, encodePeerMessage } from '../../src/core/log/wire/peer-codec.ts';
import { FRAME_KIND } from '../../src/core/log/wire/frame.ts';
import {
  decodeAnnouncement,
  encodeAnnouncement,
} from '../../src/features/hosts/access/announcement-codec.ts';
import { decodeLoginClaim, encodeLoginClaim } from '../../src/core/store/wire/login-claim-codec.ts';
import { decodeZoneNotice, encodeZoneNotice } from '../../src/features/monitor/node/zone-codec.ts';
import { announcement } from '../core/store/wire/access-arbitraries.ts';
import * as arbitrary from '../core/store/wire/arbitraries.ts';
import { bodyOf } from '../core/store/wire/frames.ts';
import { fieldsOf, type Field } from './field-spans.ts';
import { PORT_MESSAGES } from './port-services.ts';

const SAMPLES = 250;
/** The port has many codecs, with few fields each. */
const PORT_SAMPLES = 25;
/** The rare long samples would take most of the time and add no coverage. */
const MAX_SAMPLE_BYTES = 1_200;

export interface Codec {
  readonly name: string;
  /** Undefined for encodings that appear only inside other bodies. */
  readonly frameKind: number | undefined;
  readonly maxBodyBytes: number;
  readonly decode: (body: Uint8Array) => Decoded<unknown>;
  /** Re-encodes a decoded value. */
  readonly encodeAgain: (value: never) => Uint8Array;
}

export interface Sample {
  readonly codec: Codec;
  readonly body: Uint8Array;
  readonly fields: readonly Field[];
}

interface Source<Value> extends Omit<Codec, 'encodeAgain'> {
  readonly values: fc.Arbitrary<Value>;
  readonly encode: (value: Value) => Uint8Array;
}

async function samplesOf<Value>(
  source: Source<Value>,
  seed: number,
  numRuns = SAMPLES,
): Promise<Sample[]> {
  const { values, encode, ...rest } = source;
  const codec: Codec = { ...rest, encodeAgain: encode };
  const bodies = (await fc.sample(values, { numRuns, seed })).map((value) => encode(value).slice());
  return bodies
    .filter((body) => body.length <= MAX_SAMPLE_BYTES)
    .map((body) => ({ codec, body, fields: fieldsOf(body, codec.decode) }));
}

function inFrame<Value>(encode: (value: Value) => Uint8Array): (value: Value) => Uint8Array {
  return (value) => bodyOf(encode(value));
}

/** The requests and responses of every row in the table of the port's services. */
function portSamples(seed: number): Promise<Sample[]>[] {
  const names = Object.keys(PORT_SERVICES) as (keyof typeof PORT_SERVICES)[];
  return names.flatMap((name) =>
    (['request', 'response'] as const).map((side) => {
      const codec: MessageCodec<unknown> = PORT_SERVICES[name][side];
      const decode = (body: Uint8Array): Decoded<unknown> => {
        try {
          return { ok: true, value: codec.decode(body) };
        } catch (error) {
          if (!(error instanceof OmnikvError) || error.code !== 'OMNIKV_PROTOCOL') throw error;
          return { ok: false, error: protocolError(error.message) };
        }
      };
      const source: Source<unknown> = {
        name: `${name} ${side}`,
        frameKind: undefined,
        maxBodyBytes: MAX_PSK_FRAME_BYTES,
        decode,
        values: PORT_MESSAGES[name][side],
        encode: (value) => codec.encode(value),
      };
      return samplesOf(source, seed, PORT_SAMPLES);
    }),
  );
}

/** The corpus is deterministic for a given seed. */
export async function createCorpus(seed: number): Promise<readonly Sample[]> {
  const groups = [
    ...portSamples(seed),
    samplesOf(
      {
        name: 'client request',
        frameKind: FRAME_KIND.clientRequest,
        maxBodyBytes: MAX_CLIENT_FRAME_BYTES,
        decode: decodeClientRequest,
        values: arbitrary.clientRequest,
        encode: inFrame(encodeClientRequest),
      },
      seed,
    ),
    samplesOf(
      {
        name: 'server reply',
        frameKind: FRAME_KIND.serverReply,
        maxBodyBytes: MAX_CLIENT_FRAME_BYTES,
        decode: decodeServerReply,
        values: arbitrary.serverReply,
        encode: inFrame(encodeServerReply),
      },
      seed,
    ),
    samplesOf(
      {
        name: 'peer message',
        frameKind: FRAME_KIND.peerMessage,
        maxBodyBytes: MAX_PEER_FRAME_BYTES,
        decode: decodePeerMessage,
        values: arbitrary.peerMessage,
        encode: inFrame(encodePeerMessage),
      },
      seed,
    ),
    samplesOf(
      {
        name: 'relayed request',
        frameKind: FRAME_KIND.relayedRequest,
        maxBodyBytes: MAX_PEER_FRAME_BYTES,
        decode: (body) => decodeRelay(FRAME_KIND.relayedRequest, body),
        values: arbitrary.relayedRequest,
        encode: inFrame(encodeRelay),
      },
      seed,
    ),
    samplesOf(
      {
        name: 'relayed reply',
        frameKind: FRAME_KIND.relayedReply,
        maxBodyBytes: MAX_PEER_FRAME_BYTES,
        decode: (body) => decodeRelay(FRAME_KIND.relayedReply, body),
        values: arbitrary.relayedReply,
        encode: inFrame(encodeRelay),
      },
      seed,
    ),
    samplesOf(
      {
        name: 'chunk request',
        frameKind: FRAME_KIND.chunkRequest,
        maxBodyBytes: MAX_PEER_FRAME_BYTES,
        decode: (body) => decodeRelay(FRAME_KIND.chunkRequest, body),
        values: arbitrary.chunkRequest,
        encode: inFrame(encodeRelay),
      },
      seed,
    ),
    samplesOf(
      {
        name: 'chunk',
        frameKind: FRAME_KIND.chunk,
        maxBodyBytes: MAX_PEER_FRAME_BYTES,
        decode: (body) => decodeRelay(FRAME_KIND.chunk, body),
        values: arbitrary.chunk,
        encode: inFrame(encodeRelay),
      },
      seed,
    ),
    samplesOf(
      {
        name: 'clock message',
        frameKind: FRAME_KIND.clock,
        maxBodyBytes: MAX_PEER_FRAME_BYTES,
        decode: (body) => decodeRelay(FRAME_KIND.clock, body),
        values: arbitrary.clockMessage,
        encode: inFrame(encodeRelay),
      },
      seed,
    ),
    samplesOf(
      {
        name: 'transfer notice',
        frameKind: FRAME_KIND.transfer,
        maxBodyBytes: MAX_PEER_FRAME_BYTES,
        decode: (body) => decodeRelay(FRAME_KIND.transfer, body),
        values: arbitrary.transferNotice,
        encode: inFrame(encodeRelay),
      },
      seed,
    ),
    samplesOf(
      {
        name: 'busy notice',
        frameKind: FRAME_KIND.busy,
        maxBodyBytes: MAX_PEER_FRAME_BYTES,
        decode: (body) => decodeRelay(FRAME_KIND.busy, body),
        values: arbitrary.busyNotice,
        encode: inFrame(encodeRelay),
      },
      seed,
    ),
    samplesOf(
      {
        name: 'login claim',
        frameKind: FRAME_KIND.loginClaim,
        maxBodyBytes: MAX_CLIENT_FRAME_BYTES,
        decode: decodeLoginClaim,
        values: fc.constantFrom('alice', 'uid 1002', 'zoë@example.com'),
        encode: inFrame(encodeLoginClaim),
      },
      seed,
    ),
    samplesOf(
      {
        name: 'zone notice',
        frameKind: FRAME_KIND.zone,
        maxBodyBytes: MAX_PEER_FRAME_BYTES,
        decode: decodeZoneNotice,
        values: fc.constantFrom(undefined, 'a', 'eu-central-1a').map((zone) => ({ zone })),
        encode: inFrame(encodeZoneNotice),
      },
      seed,
    ),
    samplesOf(
      {
        name: 'announcement',
        frameKind: FRAME_KIND.announcement,
        maxBodyBytes: MAX_PEER_FRAME_BYTES,
        decode: decodeAnnouncement,
        values: announcement,
        encode: inFrame(encodeAnnouncement),
      },
      seed,
    ),
    samplesOf(
      {
        name: 'hello',
        frameKind: FRAME_KIND.hello,
        maxBodyBytes: MAX_HANDSHAKE_BYTES,
        decode: decodeHello,
        values: arbitrary.hello,
        encode: inFrame(encodeHello),
      },
      seed,
    ),
    samplesOf(
      {
        name: 'hello reply',
        frameKind: FRAME_KIND.helloReply,
        maxBodyBytes: MAX_HANDSHAKE_BYTES,
        decode: decodeHelloReply,
        values: arbitrary.helloReply,
        encode: inFrame(encodeHelloReply),
      },
      seed,
    ),
    samplesOf(
      {
        name: 'command',
        frameKind: undefined,
        maxBodyBytes: MAX_CLIENT_FRAME_BYTES,
        decode: decodeCommand,
        values: arbitrary.command,
        encode: encodeCommand,
      },
      seed,
    ),
  ];
  return (await Promise.all(groups)).flat();
}
