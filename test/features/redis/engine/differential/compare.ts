/** Sends the same commands to omnikv and to Redis, or to a recording of Redis, and compares the replies. */

import type { ProtocolVersion } from '../../../../../src/features/redis/engine/model/reply.ts';
import type { Command } from './choices.ts';
import type { Exchange, WireReply } from './exchange.ts';
import { differsOnlyInScores } from './normalizers.ts';
import { withRealRedis, type RedisVersion } from './real-redis.ts';
import { IS_RECORDING, readRecording, writeRecording } from './recording.ts';

/** A test that controls omnikv's clock starts it here, so that the commands are generated only once. */
export const FIXED_START_MS = 1_800_000_000_000;

const SHOWN_COMMANDS = 12;
const SHOWN_LENGTH = 400;

/** The commands of one connection to an empty store. */
export interface Dialogue {
  /** Each batch is pipelined. */
  readonly batches: readonly (readonly Command[])[];
  /** Removes from the replies to a batch what may differ between two Redis servers or two runs. */
  readonly normalize?: (batch: readonly Command[], replies: WireReply[]) => WireReply[];
}

export interface Comparison {
  readonly protocol: ProtocolVersion;
  /** Builds the commands for a server whose clock shows this Unix time. */
  readonly dialogueAt: (startMs: number) => Dialogue;
  /** The name of a file in `recordings/`. Without one, the comparison starts a redis-server. */
  readonly recording: string | undefined;
  /** Default: 7.0. */
  readonly version?: RedisVersion | undefined;
  /** What is compared in place of the replies. The clock is still read through the plain exchange. */
  readonly observers?: {
    readonly omnikv: Exchange;
    readonly redis: (socketPath: string) => Promise<Exchange>;
  };
}

/** Throws an error that shows the first command whose replies differ. omnikv must be empty. */
export async function expectRepliesOfRedis(
  omnikv: Exchange,
  { protocol, dialogueAt, recording, version = '7.0', observers }: Comparison,
): Promise<void> {
  const startMs = await unixMsOf(omnikv);
  const dialogue = dialogueAt(startMs);
  const ours = await repliesTo(dialogue, observers?.omnikv ?? omnikv);
  const askRedis = () =>
    withRealRedis(
      protocol,
      async (redis, path) =>
        repliesTo(dialogueAt(await unixMsOf(redis)), (await observers?.redis(path)) ?? redis),
      version,
    );
  let theirs: readonly string[];
  if (recording === undefined) theirs = await askRedis();
  else {
    const { batches } = startMs === FIXED_START_MS ? dialogue : dialogueAt(FIXED_START_MS);
    if (IS_RECORDING) writeRecording(recording, batches, await askRedis());
    theirs = readRecording(recording, batches);
  }
  const commands = dialogue.batches.flat();
  // Redis accepts `XREAD … +` since 7.4, so only the comparison with Redis 8 checks it.
  const isNewer = (i: number): boolean =>
    version !== '8' &&
    commands[i]?.[0]?.toLowerCase() === 'xread' &&
    commands[i].includes('+') &&
    theirs[i]?.includes('Invalid stream ID') === true;
  const isSame = (reply: string, i: number): boolean =>
    reply === theirs[i] || (version === '7.0' && differsOnlyInScores(reply, theirs[i] ?? ''));
  const at = ours.findIndex((reply, i) => !isSame(reply, i) && !isNewer(i));
  if (at >= 0) throw new Error(describe(commands, at, ours[at]!, theirs[at]!));
}

async function unixMsOf(server: Exchange): Promise<number> {
  const [[, seconds]] = (await server([['TIME']])) as [string[]];
  return Number(seconds!.slice(1)) * 1_000;
}

/** Returns each normalized reply as JSON. */
async function repliesTo({ batches, normalize }: Dialogue, server: Exchange): Promise<string[]> {
  const lines: string[] = [];
  for (const batch of batches) {
    const replies = await server(batch);
    for (const reply of normalize?.(batch, replies) ?? replies) lines.push(JSON.stringify(reply));
  }
  return lines;
}

function describe(commands: readonly Command[], at: number, ours: string, theirs: string): string {
  let differsAt = 0;
  while (ours[differsAt] === theirs[differsAt]) differsAt++;
  const from = Math.max(0, differsAt - SHOWN_LENGTH / 2);
  const preceding = commands.slice(Math.max(0, at - SHOWN_COMMANDS), at);
  return [
    `the replies to command ${at} differ`,
    `command: ${JSON.stringify(commands[at])}`,
    `omnikv:  ${excerpt(ours, from)}`,
    `Redis:   ${excerpt(theirs, from)}`,
    'The preceding commands were:',
    ...preceding.map((command) => excerpt(JSON.stringify(command), 0)),
  ].join('\n');
}

function excerpt(text: string, from: number): string {
  const to = from + SHOWN_LENGTH;
  return `${from > 0 ? '…' : ''}${text.slice(from, to)}${to < text.length ? '…' : ''}`;
}
