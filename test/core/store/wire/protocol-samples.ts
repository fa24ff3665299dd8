/** Builds the samples that are compared with the recorded bytes of a protocol version. */

import { describe, expect, it } from 'vitest';

import { ByteWriter } from '../../../../src/core/base/codec/byte-writer.ts';
import {
  allowHeldReply,
  BatchReader,
  encodeBatch,
  type Unit,
} from '../../../../src/features/redis/engine/batch/batch.ts';
import { decodeEvents, writeEvent } from '../../../../src/features/redis/engine/batch/events.ts';
import * as wire from '../../../../src/core/store/wire/index.ts';
import type { RelayFrameKind, SideMessage } from '../../../../src/core/store/wire/relay-codec.ts';
import { readRoot } from '../../../style/sources.ts';
import { bodyOf, valueOf } from './frames.ts';

/** A value, the bytes that this version encodes for it, and its decoder. */
export interface Sample {
  readonly value: unknown;
  readonly bytes: Uint8Array;
  readonly decode: (bytes: Uint8Array) => unknown;
}

const UNIT: Unit = {
  commands: [['GET', 'key']],
  isTransaction: false,
  isRetry: false,
  protocol: 2,
  db: 3,
  user: 9,
  watches: [],
  isUnlisted: false,
  hadBodies: false,
  wantsScriptReads: false,
  wantsScriptCalls: false,
  takesHeldReply: false,
};

export function request(body: wire.ClientRequestBody): Sample {
  const value = { id: 300, deadlineMs: 5_000, body, isRelayable: false };
  const decode = (frame: Uint8Array) => valueOf(wire.decodeClientRequest(bodyOf(frame)));
  return { value, bytes: wire.encodeClientRequest(value), decode };
}

export function decodeReply(frame: Uint8Array): wire.ServerReply {
  return valueOf(wire.decodeServerReply(bodyOf(frame)));
}

export function reply(body: wire.ServerReplyBody): Sample {
  const value = { id: 300, body };
  return { value, bytes: wire.encodeServerReply(value), decode: decodeReply };
}

export function relay(kind: RelayFrameKind, value: SideMessage): Sample {
  const decode = (frame: Uint8Array) => valueOf(wire.decodeRelay(kind, bodyOf(frame)));
  return { value, bytes: wire.encodeRelay(value), decode };
}

export function unit(flags: Partial<Unit>): Sample {
  const value = { ...UNIT, ...flags };
  const batch = encodeBatch([value]);
  const bytes = value.takesHeldReply ? allowHeldReply(batch) : batch;
  return { value, bytes, decode: (encoded) => new BatchReader(encoded).next() };
}

export function written(write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(64));
  write(writer);
  return writer.finish();
}

export function event(value: Parameters<typeof writeEvent>[1]): Sample {
  const bytes = written((writer) => writeEvent(writer, value));
  return { value: [value], bytes, decode: (encoded) => valueOf(decodeEvents(encoded)) };
}

/** Declares the tests of a file in test/fixtures/ that has a line for each sample. */
export function describeRecording(file: string, samples: Readonly<Record<string, Sample>>): void {
  describe(file, () => {
    const recordedLines = () => readRoot(`test/fixtures/${file}`).trim().split('\n');

    it('has the bytes to which every sample encodes', () => {
      const lines = Object.entries(samples).map(
        ([name, { bytes }]) => `${name} ${Buffer.from(bytes).toString('hex')}`,
      );
      expect(lines).toEqual(recordedLines());
    });

    it('decodes to the same values', () => {
      for (const line of recordedLines()) {
        const [name, hex] = line.split(' ') as [string, string];
        const { value, decode } = samples[name]!;
        expect(decode(Uint8Array.from(Buffer.from(hex, 'hex'))), name).toEqual(value);
      }
    });
  });
}
