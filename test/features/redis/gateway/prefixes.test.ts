/** Redis users with several prefixes. `rights.test.ts` runs every command as such a user. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { addSecondPassword } from '../../../../src/features/redis/client/passwords.ts';
import { checkOffer, levelOfUsers, limitedTo } from '../../../../src/core/store/kv/model/access.ts';
import {
  commonPrefixes,
  covers,
  withoutOverlaps,
} from '../../../../src/core/store/kv/model/prefixes.ts';
import { ALL_RIGHTS } from '../../../../src/features/redis/engine/model/rights.ts';
import { libraryOf } from '../engine/function-scenarios.ts';
import { LocalRedis } from '../engine/local-redis.ts';
import * as scenarios from './prefix-scenarios.ts';
import { SimulatedCluster } from './simulated-gateway.ts';

const { SHOP } = scenarios;
const NOPERM: unknown = expect.stringMatching(/^-NOPERM /);

describe('a user with several prefixes', () => {
  it(
    'gets each event and invalidation of its keys once, and no other',
    scenarios.getsEachEventOfItsPrefixesOnce,
  );
  it('needs feature level 7', scenarios.needsLevel7);
  it('has only the names that its gateway has too', scenarios.hasOnlyWhatItsGatewayHasToo);

  it('needs level 7 in a restored cluster', () => {
    const user = {
      role: 'reader',
      name: 'a',
      db: 0,
      serial: 1,
      sinceMs: 0,
      passwordHash: '',
    } as const;
    expect(levelOfUsers([{ ...user, ...SHOP }])).toBe(7);
  });

  it('moves data between its prefixes, and scans one of them at a time', async () => {
    const gateway = new SimulatedCluster('prefixes').startGateway();
    const shop = await gateway.logIn(await gateway.addUser('shop', SHOP));
    await gateway.connect().run('MSET cart:a 1 cash:a 2');
    expect(
      await shop.run(
        'COPY cart:a shop:a',
        'KEYS shop:*',
        'SCAN 0 MATCH cart:*',
        'KEYS ca*',
        'SCAN 0',
        'FLUSHDB',
      ),
    ).toEqual([1, ['shop:a'], ['0', ['cart:a']], NOPERM, NOPERM, NOPERM]);
    expect(await shop.run('GET cash:a')).toEqual([
      expect.stringMatching(/"shop:" or ".*" or "cart:"$/),
    ]);
  });

  it('keeps its prefixes and its library with a second password, and after a flush of orphans', async () => {
    const cluster = new SimulatedCluster('prefixes');
    const gateway = cluster.startGateway();
    const first = await gateway.logIn(await gateway.addUser('shop', SHOP));
    await first.run(['FUNCTION', 'LOAD', libraryOf('f', "return redis.call('incr', 'cart:n')")]);
    await gateway.connect().run('FUNCTION FLUSH');
    const { password } = await cluster.until(
      addSecondPassword(gateway.client, 'shop', { chosen: undefined, timeoutMs: 1_000 }),
    );
    const second = await gateway.logIn(`AUTH shop ${password}`);
    expect(await second.run('FCALL f 0', 'GET cash:n')).toEqual([1, NOPERM]);
  });

  it('owns its libraries and scripts in any order of the prefixes, but not with more of them', () => {
    const redis = new LocalRedis();
    const as = (prefixes: string[], ...args: string[]): string => {
      redis.rights = { ...ALL_RIGHTS, isAdmin: false, userName: 'app', prefixes };
      return redis.run(...args);
    };
    as(['a', 'b'], 'FUNCTION', 'LOAD', libraryOf('f', 'return 1'));
    as(['a', 'b'], 'omnikv.sharescript', 'loaded', 'return 1');
    const sha1 = 'e0e1f9fabfc9d4800c877a703b823ac0578ff8db';
    expect(as(['b', 'a'], 'FCALL', 'f', '0')).toBe(':1\r\n');
    expect(as(['b', 'a'], 'omnikv.script', sha1)).toContain('return 1');
    for (const other of [['a'], ['a', 'b', 'c'], ['ab'], ['a b'], ['a,b']]) {
      expect(as(other, 'FCALL', 'f', '0')).toMatch(/^-ERR Function not found/);
      expect(as(other, 'omnikv.script', sha1)).not.toContain('return 1');
    }
  });
});

describe('a list of prefixes', () => {
  it('covers the same names without its overlaps, and two lists intersect without overlaps', async () => {
    const word = fc.stringMatching(/^[ab]{0,4}$/);
    const list = fc.array(word, { minLength: 1, maxLength: 5 });
    await fc.assert(
      fc.property(list, list, word, (a, b, name) => {
        const common = commonPrefixes(withoutOverlaps(a), withoutOverlaps(b)) ?? [];
        const isInBoth = [a, b].every((given) => given.some((prefix) => name.startsWith(prefix)));
        expect(covers(common, name)).toBe(isInBoth);
        expect(withoutOverlaps(common)).toEqual(common);
      }),
      { seed: 1, numRuns: 500 },
    );
  });

  it.each([
    [Array.from('abcdefghijklmnopq'), 'at most 16 prefixes'],
    [['a'.repeat(128), 'ä'.repeat(65)], 'at most 256 bytes'],
    [['a', '\ud800'], 'bytes of UTF-8'],
    [['a', ''], 'begins with another'],
    [['ab', 'a'], 'begins with another'],
    [['a', 'a'], 'begins with another'],
  ])('is rejected if it is %j', (prefixes, reason) => {
    expect(checkOffer({ role: 'writer', name: 'a', ...limitedTo(prefixes) })?.message).toContain(
      reason,
    );
  });
});
