/** Seeded random commands, in batches that each end with a dump of all keys. */

import { Prng } from '../../../../../src/lab/simulator/base/prng.ts';
import { Choices, KEYS, type Command, type Generator } from './choices.ts';
import type { Dialogue } from './compare.ts';
import type { WireReply } from './exchange.ts';
import { GENERATORS } from './generators/index.ts';

const STEPS_PER_BATCH = 200;

export interface RandomOptions {
  readonly seed: string;
  readonly stepCount: number;
  readonly generators?: readonly Generator[];
  /** Applies to every reply, before the normalizer of its command. */
  readonly prepare?: ((reply: WireReply) => WireReply) | undefined;
  /** Turns the commands of a step into those that are sent. */
  readonly wrap?: (step: Command[], choices: Choices) => Command[];
}

/** `startMs` is the server's Unix time at the start, in whole seconds. */
export function randomDialogue(startMs: number, options: RandomOptions): Dialogue {
  const { seed, stepCount, generators = GENERATORS, wrap = (step) => step } = options;
  const choices = new Choices(new Prng(seed), startMs);
  const dump = KEYS.flatMap((key) => generators.flatMap((generator) => generator.dump(key)));
  const batches = Array.from({ length: Math.ceil(stepCount / STEPS_PER_BATCH) }, () => {
    // A batch that favours one type builds longer histories of its keys.
    const favourite = choices.prng.pick(generators);
    const pick = (): Generator =>
      choices.prng.chance(0.5) ? favourite : choices.prng.pick(generators);
    const step = () => wrap(pick().next(choices), choices);
    return [...Array.from({ length: STEPS_PER_BATCH }, step).flat(), ...dump];
  });
  const normalizers = new Map(generators.flatMap((each) => Object.entries(each.normalizers ?? {})));
  const normalize = (command: Command, reply: WireReply): WireReply =>
    normalizers.get(command[0]!.toLowerCase())?.(reply, command, startMs) ?? reply;
  const prepared = (replies: WireReply[]) => replies.map(options.prepare ?? ((reply) => reply));
  return {
    batches,
    normalize: (batch, replies) => normalizeAll(batch, prepared(replies), normalize),
  };
}

/** The elements of EXEC's reply belong to the commands that were queued. */
function normalizeAll(
  commands: readonly Command[],
  replies: WireReply[],
  normalize: (command: Command, reply: WireReply) => WireReply,
): WireReply[] {
  let queued: Command[] = [];
  return replies.map((reply, at) => {
    const command = commands[at]!;
    if (reply === '+QUEUED') queued.push(command);
    else if (command[0] === 'MULTI' && reply === '+OK') queued = [];
    else if (command[0] === 'EXEC' && Array.isArray(reply)) {
      return reply.map((each, i) => (i === 0 ? each : normalize(queued[i - 1] ?? command, each)));
    }
    return normalize(command, reply);
  });
}
