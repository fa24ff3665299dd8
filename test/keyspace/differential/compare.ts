/** Sends the same random commands to omnikv and to a real redis-server, and compares the replies. */

import { isDeepStrictEqual } from 'node:util';

import { Prng } from '../../../src/core/simulator/base/prng.js';
import { Choices, KEYS, type Command, type Generator } from './choices.js';
import type { Exchange, WireReply } from './exchange.js';
import { GENERATORS } from './generators/index.js';

const STEPS_PER_BATCH = 200;
const SHOWN_COMMANDS = 12;
const SHOWN_LENGTH = 400;

export interface Comparison {
  readonly seed: string;
  readonly stepCount: number;
  /** The Unix time at the start, in whole seconds. */
  readonly startMs: number;
  readonly generators?: readonly Generator[];
  /** Turns the commands of a step into those that are sent. */
  readonly wrap?: (step: Command[], choices: Choices) => Command[];
}

export async function unixMsOf(redis: Exchange): Promise<number> {
  const [[, seconds]] = (await redis([['TIME']])) as [string[]];
  return Number(seconds!.slice(1)) * 1_000;
}

/** Describes the first command whose replies differ, after those that preceded it. Both stores must be empty. */
export async function firstDifference(
  omnikv: Exchange,
  redis: Exchange,
  { seed, stepCount, startMs, generators = GENERATORS, wrap = (step) => step }: Comparison,
): Promise<string[]> {
  const normalizers = new Map(generators.flatMap((each) => Object.entries(each.normalizers ?? {})));
  const normalize = (command: Command, reply: WireReply): WireReply =>
    normalizers.get(command[0]!.toLowerCase())?.(reply, command, startMs) ?? reply;
  const choices = new Choices(new Prng(seed), startMs);
  for (let count = 0; count < stepCount; count += STEPS_PER_BATCH) {
    // A batch that favours one type builds longer histories of its keys.
    const favourite = choices.prng.pick(generators);
    const pick = (): Generator =>
      choices.prng.chance(0.5) ? favourite : choices.prng.pick(generators);
    const commands = [
      ...Array.from({ length: STEPS_PER_BATCH }, () => wrap(pick().next(choices), choices)).flat(),
      ...KEYS.flatMap((key) => generators.flatMap((generator) => generator.dump(key))),
    ];
    const replies = await Promise.all([redis(commands), omnikv(commands)]);
    const [theirs, ours] = replies.map((each) => normalizeAll(commands, each, normalize));
    const at = ours!.findIndex((reply, i) => !isDeepStrictEqual(reply, theirs![i]));
    if (at < 0) continue;
    const show = (value: unknown) => JSON.stringify(value).slice(0, SHOWN_LENGTH);
    return [
      ...commands.slice(Math.max(0, at - SHOWN_COMMANDS), at + 1).map(show),
      `omnikv: ${show(ours![at])}`,
      `Redis:  ${show(theirs![at])}`,
    ];
  }
  return [];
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
