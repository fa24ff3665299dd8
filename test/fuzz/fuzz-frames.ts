/**
 * Seeded malformed frames for the frame reader and every decoder (N10).
 *
 * Each mutant must give a value or a typed error, in bounded memory, and a value must encode to
 * exactly these bytes. Rejections are counted by reason, because a rejection that no mutant reaches
 * is untested.
 */

import { Prng } from '../../src/lab/simulator/base/prng.ts';
import type { Decoded } from '../../src/core/store/wire/index.ts';
import { type FrameResult, FrameReader } from '../../src/core/log/wire/frame-reader.ts';
import { peekPeerSender } from '../../src/core/log/wire/peer-codec.ts';
import { FRAME_KIND } from '../../src/core/log/wire/frame.ts';
import { ByteEditor } from './byte-editor.ts';
import { createCorpus, type Codec, type Sample } from './corpus.ts';
import { damageFrame, seal } from './frame-damage.ts';
import { mutate, noise } from './mutant.ts';

const MAX_MUTANT_BYTES = 16 * 1024;
const MAX_NOISE_BYTES = 300;
const MAX_REASON_CHARACTERS = 200;
const MEMORY_EVERY_FRAMES = 50_000;
const MAX_GROWTH_BYTES = 128 * 1024 * 1024;
/** Longer server messages are shortened when they are encoded (message-text.ts). */
const MAX_KEPT_MESSAGE = 600;
/** The shares of each kind of input. The rest are mutated bodies in valid frames. */
const NOISE_SHARE = 0.03;
const FRAME_DAMAGE_SHARE = 0.12;
/** Valid kinds that the corpus lacks. A damaged header can turn another frame into one of them. */
const WITHOUT_CODEC: readonly number[] = [
  FRAME_KIND.alive,
  FRAME_KIND.pskRequest,
  FRAME_KIND.pskReply,
];

export interface FuzzOptions {
  readonly frames: number;
  readonly seed: string | number;
}

export interface FuzzReport {
  readonly frames: number;
  /** Frames that a decoder or the frame reader rejected. */
  readonly refused: number;
  /** Frames that were still valid, for example because a number changed to another legal value. */
  readonly accepted: number;
  /** Frames for which the reader expects more bytes. */
  readonly incomplete: number;
  /** Counts by rejection message, with numbers replaced by N. */
  readonly reasons: ReadonlyMap<string, number>;
}

export async function fuzzFrames(options: FuzzOptions): Promise<FuzzReport> {
  const random = new Prng(`fuzz/${options.seed}`);
  const corpus = await createCorpus(random.split('corpus').next() | 0);
  const run = new FuzzRun(random, corpus);
  const { stackTraceLimit } = Error;
  // Each rejection throws inside the decoder, and capturing stacks would take half of the time.
  Error.stackTraceLimit = 0;
  try {
    for (let i = 0; i < options.frames; i++) run.next();
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
  return run.report(options.frames);
}

class FuzzRun {
  readonly #corpus: readonly Sample[];
  readonly #codecs: ReadonlyMap<number, Codec>;
  readonly #random: Prng;
  readonly #editor = new ByteEditor(MAX_MUTANT_BYTES);
  readonly #frame = new Uint8Array(2 * MAX_MUTANT_BYTES);
  readonly #reasons = new Map<string, number>();
  readonly #counts = { refused: 0, accepted: 0, incomplete: 0 };
  #frames = 0;
  #firstBytes: number | undefined;

  constructor(random: Prng, corpus: readonly Sample[]) {
    this.#random = random;
    this.#corpus = corpus;
    const framed = this.#corpus.flatMap(({ codec }) =>
      codec.frameKind === undefined ? [] : [[codec.frameKind, codec] as const],
    );
    this.#codecs = new Map(framed);
  }

  next(): void {
    const random = this.#random;
    const sample = random.pick(this.#corpus);
    const kindOfDamage = random.fraction();
    if (kindOfDamage < NOISE_SHARE) noise(this.#editor, random, MAX_NOISE_BYTES);
    else mutate(this.#editor, sample, random, this.#corpus);
    const isFrameDamaged = kindOfDamage > 1 - FRAME_DAMAGE_SHARE;
    const { frameKind } = sample.codec;
    if (frameKind === undefined) this.#decode(sample.codec, this.#editor.bytes);
    else this.#readFrame(frameKind, isFrameDamaged);
    this.#frames += 1;
    if (this.#frames % MEMORY_EVERY_FRAMES === 0) this.#checkMemory();
  }

  report(frames: number): FuzzReport {
    return { frames, ...this.#counts, reasons: this.#reasons };
  }

  #readFrame(frameKind: number, isFrameDamaged: boolean): void {
    const sizeBytes = seal(this.#frame, frameKind, this.#editor.bytes);
    if (isFrameDamaged) damageFrame(this.#frame, sizeBytes, this.#random);
    const codec = this.#codecs.get(frameKind);
    const reader = new FrameReader(codec?.maxBodyBytes ?? MAX_MUTANT_BYTES);
    const at = this.#random.chance(0.1) ? this.#random.int(0, sizeBytes) : sizeBytes;
    reader.push(this.#frame.subarray(0, at));
    let result = reader.next();
    if (at < sizeBytes && result?.kind !== 'error') {
      reader.push(this.#frame.subarray(at, sizeBytes));
      result ??= reader.next();
    }
    this.#judgeFrame(result, reader);
  }

  #judgeFrame(result: FrameResult | undefined, reader: FrameReader): void {
    if (result === undefined) {
      this.#counts.incomplete += 1;
      return;
    }
    if (result.kind === 'error') {
      this.#refuse(result.error);
      // Nothing after the damage is read.
      reader.push(this.#frame);
      if (reader.next() !== result || reader.bufferedBytes !== 0) throw this.#wrong('it went on');
      return;
    }
    const codec = this.#codecs.get(result.frameKind);
    if (codec !== undefined) this.#decode(codec, result.body);
    else if (WITHOUT_CODEC.includes(result.frameKind)) this.#counts.accepted += 1;
    else throw this.#wrong(`a frame of kind ${result.frameKind}`);
  }

  #decode(codec: Codec, body: Uint8Array): void {
    const decoded = codec.decode(body);
    peekPeerSender(body);
    if (decoded.ok) this.#accept(codec, body, decoded);
    else this.#refuse(decoded.error);
  }

  #accept(codec: Codec, body: Uint8Array, decoded: Decoded<unknown> & { ok: true }): void {
    this.#counts.accepted += 1;
    if (body.length > MAX_KEPT_MESSAGE) return;
    const again = codec.encodeAgain(decoded.value as never);
    if (!isEqual(again, body)) throw this.#wrong(`${codec.name}: two encodings of one value`);
  }

  #refuse(error: { readonly code: string; readonly reason: string }): void {
    this.#counts.refused += 1;
    if (error.code !== 'OMNIKV_PROTOCOL') throw this.#wrong(`code ${error.code}`);
    if (error.reason.length > MAX_REASON_CHARACTERS) throw this.#wrong('a long reason');
    const reason = error.reason.replace(/\d+/g, 'N');
    this.#reasons.set(reason, (this.#reasons.get(reason) ?? 0) + 1);
  }

  #checkMemory(): void {
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    this.#firstBytes ??= heapUsed + arrayBuffers;
    const grownBytes = heapUsed + arrayBuffers - this.#firstBytes;
    if (grownBytes > MAX_GROWTH_BYTES) throw this.#wrong(`${grownBytes} bytes more in use`);
  }

  #wrong(what: string): Error {
    const body = Buffer.from(this.#editor.bytes).toString('hex');
    return new Error(`frame ${this.#frames} of seed ${this.#random.seed}: ${what}; body ${body}`);
  }
}

function isEqual(left: Uint8Array, right: Uint8Array): boolean {
  if (left.length !== right.length) return false;
  for (let i = 0; i < left.length; i++) if (left[i] !== right[i]) return false;
  return true;
}
