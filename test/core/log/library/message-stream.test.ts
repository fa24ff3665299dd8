/** The log's messages over a program's own network, as bytes that may be split anywhere. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  bytesCodec,
  encodeMessage,
  jsonCodec,
  MemoryStorage,
  MessageReader,
  OmniPaxosConfig,
  type OmniPaxos,
} from '../../../../src/index.ts';
import { asSent } from '../../../../src/core/log/library/wire-form.ts';
import { peerMessage } from '../../store/wire/arbitraries.ts';

interface KeyValue {
  readonly key: string;
  readonly value: bigint;
}

const codec = jsonCodec<KeyValue>();

describe('encodeMessage and MessageReader', () => {
  it('round-trip every message, wherever the network splits the bytes', async () => {
    await fc.assert(
      fc.property(
        fc.array(peerMessage, { minLength: 1, maxLength: 4 }),
        fc.integer({ min: 1, max: 200 }),
        (messages, pieceBytes) => {
          const stream = Buffer.concat(messages.map((sent) => encodeMessage(sent, bytesCodec)));
          const reader = new MessageReader(bytesCodec);
          const received = [];
          for (let from = 0; from < stream.length; from += pieceBytes) {
            received.push(...reader.push(stream.subarray(from, from + pieceBytes)));
          }
          expect(received.map(asSent)).toEqual(messages);
        },
      ),
    );
  });

  it('reject bytes that are not a message, and everything after them', () => {
    const reader = new MessageReader(codec);
    const refusal = expect.objectContaining({ code: 'OMNIKV_PROTOCOL' }) as unknown;
    expect(() => reader.push(Buffer.from('GET / HTTP/1.1\r\n'))).toThrow(refusal);
    expect(() => reader.push(new Uint8Array(0))).toThrow(refusal);
  });

  it('reject entries whose total size exceeds the limit of a message', () => {
    const entries = [1, 2, 3].map(() => new Uint8Array(6_000_000));
    const body = { kind: 'proposalForward', entries } as const;
    const refusal = expect.objectContaining({ code: 'OMNIKV_INVALID_ENTRY' }) as unknown;
    const message = { configurationId: 1, from: 1, to: 2, body };
    expect(() => encodeMessage(message, bytesCodec)).toThrow(refusal);
  });

  it('refuse entries of another codec', () => {
    const body = { kind: 'proposalForward', entries: [new Uint8Array([1, 2, 3])] } as const;
    const bytes = encodeMessage({ configurationId: 1, from: 1, to: 2, body }, bytesCodec);
    const refusal = expect.objectContaining({ code: 'OMNIKV_PROTOCOL' }) as unknown;
    expect(() => new MessageReader(codec).push(bytes)).toThrow(refusal);
  });
});

/** Three instances that exchange their messages as bytes. `isCut` isolates one of them. */
class ByteCluster<T> {
  private readonly codec;
  readonly servers = new Map<number, { omniPaxos: OmniPaxos<T>; storage: MemoryStorage<T> }>();
  readonly #readers = new Map<string, MessageReader<T>>();
  cutOff: number | undefined;

  constructor(codec = jsonCodec<T>()) {
    this.codec = codec;
    const pids = [1, 2, 3];
    for (const pid of pids) {
      const peers = pids.filter((other) => other !== pid);
      const storage = new MemoryStorage<T>();
      const config = new OmniPaxosConfig({ configurationId: 1, pid, peers });
      this.servers.set(pid, { omniPaxos: config.build(storage), storage });
    }
  }

  runUntil(isDone: () => boolean): void {
    for (let turns = 0; !isDone(); turns++) {
      if (turns > 2_000) throw new Error('not within 2000 turns');
      for (const [pid, { omniPaxos, storage }] of this.servers) {
        omniPaxos.tick();
        omniPaxos.durable(storage.durablePosition);
        for (const message of omniPaxos.takeOutgoingMessages()) {
          if (pid === this.cutOff || message.to === this.cutOff) continue;
          const bytes = encodeMessage(message, this.codec);
          const { omniPaxos: receiver } = this.servers.get(message.to)!;
          for (const received of this.#readerOf(pid, message.to).push(bytes)) {
            receiver.handleIncoming(received);
          }
        }
      }
    }
  }

  #readerOf(from: number, to: number): MessageReader<T> {
    const link = `${from}-${to}`;
    const reader = this.#readers.get(link) ?? new MessageReader(this.codec);
    this.#readers.set(link, reader);
    return reader;
  }
}

describe('a log over bytes', () => {
  it('catches up a server that missed more than one message can carry (R2)', () => {
    const cluster = new ByteCluster<{ readonly text: string; readonly count: bigint }>();
    const [first, second, third] = [1, 2, 3].map((pid) => cluster.servers.get(pid)!.omniPaxos);
    cluster.runUntil(() => [first, second, third].every((server) => server!.isSynchronised));
    first!.tryBecomeLeader();
    cluster.cutOff = 3;
    cluster.runUntil(
      () => first!.getCurrentLeader()?.isReady === true || second!.status().isServing,
    );
    const text = 'x'.repeat(100_000);
    for (let i = 0; i < 200; i++) {
      first!.append({ text, count: BigInt(i) });
      cluster.runUntil(() => first!.getDecidedIdx() === i + 1);
    }
    cluster.cutOff = undefined;
    cluster.runUntil(() => third!.getDecidedIdx() === 200);
    expect(third!.readDecided(199)).toEqual([{ text, count: 199n }]);
  });
});
