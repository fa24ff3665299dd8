/** The frames of protocol 9 are still part of the protocol, so their bytes must keep their meaning. */

import { expect, it } from 'vitest';

import {
  decodeAnnouncement,
  encodeAnnouncement,
} from '../../../../src/features/hosts/access/announcement-codec.ts';
import { FRAME_KIND } from '../../../../src/core/log/wire/frame.ts';
import { decodePeerMessage, encodePeerMessage } from '../../../../src/core/log/wire/peer-codec.ts';
import * as wire from '../../../../src/core/store/wire/index.ts';
import { readRoot } from '../../../style/sources.ts';
import { bodyOf, valueOf } from './frames.ts';

/** Decodes a frame, and returns the kind of its content and the frame that encodes it again. */
function recode(frame: Uint8Array): readonly [kind: string, frame: Uint8Array] {
  const [frameKind, body] = [frame[3]!, bodyOf(frame)];
  if (wire.isRelayFrameKind(frameKind)) {
    const message = valueOf(wire.decodeRelay(frameKind, body));
    return [message.kind, wire.encodeRelay(message)];
  }
  switch (frameKind) {
    case FRAME_KIND.hello:
      return ['hello', wire.encodeHello(valueOf(wire.decodeHello(body)))];
    case FRAME_KIND.helloReply: {
      const reply = valueOf(wire.decodeHelloReply(body));
      return [reply.kind, wire.encodeHelloReply(reply)];
    }
    case FRAME_KIND.peerMessage: {
      const message = valueOf(decodePeerMessage(body));
      return [message.body.kind, encodePeerMessage(message)];
    }
    case FRAME_KIND.clientRequest: {
      const request = valueOf(wire.decodeClientRequest(body));
      return [request.body.kind, wire.encodeClientRequest(request)];
    }
    case FRAME_KIND.serverReply: {
      const reply = valueOf(wire.decodeServerReply(body));
      return [reply.body.kind, wire.encodeServerReply(reply)];
    }
    default:
      return ['announcement', encodeAnnouncement(valueOf(decodeAnnouncement(body)))];
  }
}

it('every frame that release 0.2.0 encoded decodes to the same kind, and encodes to the same bytes', () => {
  const lines = readRoot('test/fixtures/protocol-9.txt').trim().split('\n');
  const recoded = lines.map((line) => {
    const [kind, frame] = recode(Uint8Array.from(Buffer.from(line.split(' ')[1]!, 'hex')));
    return `${kind} ${Buffer.from(frame).toString('hex')}`;
  });
  expect(recoded).toEqual(lines);
});
