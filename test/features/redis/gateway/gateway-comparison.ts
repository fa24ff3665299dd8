/** Compares a real gateway and cluster with Redis, including transactions and scripts. */

import { realpathSync } from 'node:fs';

import type { ProtocolVersion } from '../../../../src/features/redis/engine/model/reply.ts';
import {
  TIME_SLOT_MS,
  type Choices,
  type Command,
  type Generator,
  type Normalizer,
} from '../engine/differential/choices.ts';
import { expectRepliesOfRedis } from '../engine/differential/compare.ts';
import { SocketExchange } from '../engine/differential/exchange.ts';
import { GENERATORS, GENERATORS_7_0 } from '../engine/differential/generators/index.ts';
import { slotOf } from '../engine/differential/generators/keys.ts';
import { withoutSpelling } from '../engine/differential/normalizers.ts';
import { randomDialogue } from '../engine/differential/random-dialogue.ts';
import type { RedisVersion } from '../engine/differential/real-redis.ts';
import type { TempCluster } from '../../../support/temp-cluster.ts';
import type { ScriptCase } from './library-scripts.ts';

export interface GatewayComparison {
  readonly protocol: ProtocolVersion;
  readonly version: RedisVersion;
  readonly stepCount: number;
  readonly scripts: readonly ScriptCase[];
  /** Without a recording, the comparison starts a redis-server. */
  readonly recording?: string;
}

/** Empties the running cluster, and sends random commands to its gateway. */
export async function compareGateway(
  cluster: TempCluster,
  { protocol, version, stepCount, scripts, recording }: GatewayComparison,
): Promise<void> {
  const omnikv = await SocketExchange.open(
    realpathSync(cluster.path('run', 'redis.sock')),
    protocol,
  );
  const options = {
    seed: `gateway ${protocol}`,
    stepCount,
    generators: [...(version === '7.2' ? GENERATORS : GENERATORS_7_0), gatewayGenerator(scripts)],
    prepare: version === '7.2' ? withoutSpelling : undefined,
    wrap: withTransactions,
  };
  try {
    await omnikv.exchange([['FLUSHALL'], ['SCRIPT', 'FLUSH']]);
    const dialogueAt = (startMs: number) => randomDialogue(startMs, options);
    await expectRepliesOfRedis(omnikv.exchange, { protocol, version, dialogueAt, recording });
  } finally {
    omnikv.close();
  }
}

/** The rate limiters reply with a count and a TTL. */
const withTtlInSlots: Normalizer = (reply, ...rest) =>
  Array.isArray(reply) ? reply.with(2, slotOf(1, false)(reply[2]!, ...rest)) : reply;

/** The scripts, and the commands that the gateway answers by itself. */
function gatewayGenerator(scripts: readonly ScriptCase[]): Generator {
  const other = (c: Choices): Command =>
    c.prng.pick([
      ['SCRIPT', c.word('FLUSH flush bogus'), ...c.options(1, 'SYNC', 'now')],
      // For any other subcommand, the gateway says that it has no functions.
      ['FUNCTION', c.word('FLUSH flush'), ...c.options(1, 'SYNC', 'now')],
      ['SCRIPT', 'EXISTS', 'x', ...scripts.map(({ sha1 }) => sha1)],
      ['EVALSHA', c.prng.pick(['x', '0'.repeat(40)]), c.integer(), 'a'],
      ['NOSUCHCOMMAND', ...c.some(0, 3, () => c.value())],
    ]);
  return {
    next: (c) => [
      scripts.length > 0 && c.prng.chance(0.9) ? scriptCall(c, c.prng.pick(scripts)) : other(c),
    ],
    dump: () => [],
    normalizers: { eval: withTtlInSlots, evalsha: withTtlInSlots },
  };
}

function scriptCall(c: Choices, { text, sha1, parameters, maxKeys }: ScriptCase): Command {
  const { prng } = c;
  if (prng.chance(0.05)) return ['SCRIPT', 'LOAD', text];
  const keys = c.some(1, maxKeys, () => c.key('string'));
  const argv = Array.from(parameters, (letter) => {
    if (letter === 't') return c.word('token x 5 -7 \xff\xfe\0');
    if (letter === 'n') return String(prng.int(0, 10) - 5);
    if (letter === 'b') return c.word('0 1');
    return String((prng.int(1, 1_000) * TIME_SLOT_MS) / (letter === 's' ? 1_000 : 1));
  });
  const script = prng.chance(0.5) ? ['EVAL', text] : ['EVALSHA', sha1];
  return [...script, String(keys.length), ...keys, ...argv];
}

/**
 * Sometimes queues a step in a transaction, or lets a transaction watch it. A refused WATCH is followed
 * by UNWATCH or DISCARD, because it would fail the next EXEC only in omnikv.
 */
function withTransactions(step: Command[], c: Choices): Command[] {
  const { prng } = c;
  if (prng.chance(0.01)) {
    const stray = c.word('EXEC DISCARD UNWATCH WATCH');
    return [[stray], ...(stray === 'WATCH' ? [['UNWATCH']] : []), ...step];
  }
  if (prng.chance(0.85) || step.some(([name]) => name === 'MULTI')) return step;
  const odd = prng.chance(0.1) ? [prng.pick([['MULTI'], ['WATCH', 'a'], ['UNWATCH']])] : [];
  const drawn = prng.chance(0.93) ? ['EXEC'] : prng.pick([['DISCARD'], ['EXEC', 'x']]);
  const end = odd[0]?.[0] === 'WATCH' ? ['DISCARD'] : drawn;
  // Redis's WATCH misses some changes of streams, and a BITFIELD that fails but extends its string.
  const isWatchable = !step.some((command) => /^x/i.test(command[0]!) || command.includes('FAIL'));
  if (!isWatchable || prng.chance(0.6)) return [['MULTI'], ...step, ...odd, end];
  const watch = ['WATCH', c.key(), ...step[0]!.slice(1, 2)];
  return [watch, ...step, ['MULTI'], ['INCR', c.key('string')], ...odd, end];
}
