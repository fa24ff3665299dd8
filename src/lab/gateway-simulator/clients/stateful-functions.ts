/** Clients of two libraries that keep variables: a counter, and a cache that its write clears. */

import { MAX_SHARED_READ_BYTES, REDIS_TRIAL_WORK } from '../../../core/base/limits.ts';
import { VariableCheck } from '../checks/variables.ts';
import type { Call, Connection } from '../process/connection.ts';
import type { Application, RedisClient } from './application.ts';

/** Lua is charged one unit of work for every 8 bytes, and repeating a string takes almost no time. */
const BEYOND_TRIAL_BYTES = 8 * REDIS_TRIAL_WORK;
const MAX_LATENCY_MS = 50;
const [COUNTED, RAISE, PRICE] = ['FCALL_RO counted 0 0', 'FCALL raise 0', 'FCALL_RO price 0'];

/** The count is the sum of a variable and the length of a list, so that both must be undone. */
const COUNTER = `#!lua name=counter
local start, n, list = nil, 0, {}
local function get(key) return tonumber(redis.call('GET', key) or 0) end
local function show(padding)
  if not start then start = get('count') end
  return {get('count'), start + n + #list, start, get('loads'), ('x'):rep(padding)}
end
redis.register_function('count', function(keys, args)
  show(0)
  if redis.call('INCR', 'count') % 2 == 0 then n = n + 1 else list[#list + 1] = true end
  local garbage = ('x'):rep(args[1])
  return show(0)
end)
redis.register_function{function_name='counted', flags={'no-writes'}, callback=function(keys, args)
  return show(args[1])
end}`;

/** A write that finds the cache empty changes no variable, and a read must still not overtake it. */
const PRICES = `#!lua name=prices
local cached
redis.register_function('raise', function()
  if cached then cached = nil end
  return redis.call('INCR', 'price')
end)
redis.register_function{function_name='price', flags={'no-writes'}, callback=function()
  local price = tonumber(redis.call('GET', 'price') or 0)
  cached = cached or price
  return {price, cached}
end}`;

export function startStatefulFunctions(application: Application): VariableCheck {
  const check = new VariableCheck(application.world.marks);
  for (const at of [1, 2]) {
    const caller = new Caller(application, check);
    application.repeat(`caller${at}`, (client) => caller.step(client));
  }
  return check;
}

class Caller {
  readonly #application: Application;
  readonly #check: VariableCheck;
  #hasLibraries = false;
  /** A gateway holds a read back behind a write of the same connection, so the reads use another. */
  #reader: Connection | undefined;
  /** How long the previous write took. */
  #latencyMs = 1;

  constructor(application: Application, check: VariableCheck) {
    this.#application = application;
    this.#check = check;
  }

  async step(client: RedisClient): Promise<void> {
    const { prng } = client;
    if (!this.#hasLibraries || prng.chance(0.05)) await this.#load(client);
    else if (prng.chance(0.5)) await this.#race(client, this.#drawCounts(client), COUNTED);
    else {
      // The first write empties the cache, so that the second one changes no variable.
      await this.#record((await client.send(RAISE))[0]!);
      await this.#race(client, [RAISE], PRICE);
    }
  }

  async #load(client: RedisClient): Promise<void> {
    const loads = [COUNTER, PRICES].map((code) => ['FUNCTION', 'LOAD', 'REPLACE', code]);
    const calls = await client.send('MULTI', ...loads, 'INCR loads', 'EXEC');
    const replies = await calls.at(-1)!.ended;
    this.#hasLibraries ||= Array.isArray(replies);
  }

  /** The leader starts a call again if it outgrows its trial, or is a large read among writes. */
  #drawCounts({ prng }: RedisClient): string[] {
    const count = 'FCALL count 0 0';
    const { allowsLongCalls, cache } = this.#application.plan;
    const mayBeLong = allowsLongCalls && cache?.limit !== 'memory';
    if (mayBeLong && prng.chance(0.2)) return [`FCALL count 0 ${BEYOND_TRIAL_BYTES}`];
    if (prng.chance(0.1)) return [count, `FCALL_RO counted 0 ${MAX_SHARED_READ_BYTES}`, count];
    return [count];
  }

  /**
   * The leader runs a read only once it is confirmed, so a read that leaves shortly before or after the
   * writes may meet them unapplied. A second read shows what the first has left.
   */
  async #race(client: RedisClient, writes: readonly string[], read: string): Promise<void> {
    const { life } = this.#application;
    const { process } = await client.connect();
    if (this.#reader?.isOpen !== true) this.#reader = client.open(process);
    const reader = this.#reader;
    const readMs = client.prng.fraction() * this.#latencyMs;
    const first = client.sleep(readMs).then(() => this.#record(reader.send(read)[0]!));
    await client.sleep(this.#latencyMs / 2);
    const startedMs = life.nowMs();
    await Promise.all((await client.send(...writes)).map((call) => this.#record(call)));
    this.#latencyMs = Math.min(life.nowMs() - startedMs, MAX_LATENCY_MS);
    await first;
    await this.#record(reader.send(read)[0]!);
  }

  async #record(call: Call): Promise<void> {
    const { world } = this.#application;
    const { leaderReadyUs } = world;
    this.#check.calls.push(call);
    await call.ended;
    // A leader that gives up a write of several parts resets the variables which that write has changed.
    const isSteady = world.leaderReadyUs === leaderReadyUs && !this.#application.plan.hasParts;
    if (isSteady && call.args[1] === 'count') this.#check.steadyWrites.set(call, leaderReadyUs);
  }
}
