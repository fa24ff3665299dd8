/**
 * Lets a leader parse a command once, although it runs it three times: in the dry run, in the
 * repetition, and on its own state. Parsing is the main cost of a small command, and copying is cheaper.
 */

import { Fifo } from '../../../core/base/fifo.ts';
import { decodeData } from './data-codec.ts';

/** A command that fails is never taken, so these two limits bound the memory. */
const MAX_COUNT = 4_096;
const MAX_LENGTH = 1_024;

export type DecodeCommand = (command: string, index: number) => unknown;

interface Parsed {
  readonly index: number;
  readonly command: string;
  /** No code of the machine has seen this object. */
  readonly value: unknown;
}

export class ParsedCommands {
  readonly #queue = new Fifo<Parsed>();
  #last: Parsed | undefined;

  /** Decodes a command of the dry run, and keeps it for the later runs. */
  readonly copy: DecodeCommand = (command, index) => {
    const last = this.#last;
    if (last?.index === index && last.command === command) return copyOf(last.value);
    const value = decodeData(command);
    // Only tags create shared references, and values other than plain objects and arrays.
    if (typeof value !== 'object' || command.length > MAX_LENGTH || command.includes('{"$":'))
      return value;
    if (this.#queue.length === MAX_COUNT) this.#queue.shift();
    this.#queue.push((this.#last = { index, command, value }));
    return copyOf(value);
  };

  /** Decodes a command of the node's own state, which is its last run. */
  readonly take: DecodeCommand = (command, index) => {
    const queue = this.#queue;
    while (queue.length > 0 && queue.at(0)!.index <= index) {
      const parsed = queue.shift()!;
      if (parsed === this.#last) this.#last = undefined;
      // The entry that the dry run saw may have been replaced.
      if (parsed.command === command) return parsed.value;
    }
    return decodeData(command);
  };
}

function copyOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(copyOf);
  const copy: Record<string, unknown> = { ...value };
  for (const key of Object.keys(copy)) {
    if (typeof copy[key] === 'object') copy[key] = copyOf(copy[key]);
  }
  return copy;
}
