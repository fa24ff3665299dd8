import { RedisCache } from './redis-cache.ts';
import type { RedisActorOptions } from './redis-calls.ts';
import { RedisReplacer } from './redis-replacer.ts';
import { RedisSubscriber } from './redis-subscriber.ts';
import { RedisUser } from './redis-user.ts';
import { RedisWaiter } from './redis-waiter.ts';
import type { Actor } from './simulated-client.ts';

/** Creates the actors of one Redis client, each with its own stream of random numbers. */
export function redisActors(clientId: number, shared: Omit<RedisActorOptions, 'name'>): Actor[] {
  const optionsOf = (name: string) => ({ ...shared, name, prng: shared.prng.split(name) });
  const namesOf = (length: number) => Array.from({ length }, (_, i) => `${clientId}.${i}`);
  const { userCount, replacerCount, hasQuota, hasCache, hasFullCaches } = shared.plan;
  const names = namesOf(userCount);
  const cacheNames = hasFullCaches ? namesOf(3) : [clientId];
  return [
    ...names.map((name) => new RedisUser(optionsOf(`u${name}`))),
    ...names.map((name) => new RedisWaiter(optionsOf(`w${name}`))),
    new RedisSubscriber(optionsOf(`s${clientId}`)),
    ...(hasQuota && hasCache
      ? cacheNames.map((name) => new RedisCache(optionsOf(`c${name}`)))
      : []),
    ...namesOf(replacerCount).map((name) => new RedisReplacer(optionsOf(`r${name}`))),
  ];
}
