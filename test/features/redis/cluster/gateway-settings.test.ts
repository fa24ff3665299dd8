/** The gateway's own password must be long if other hosts can try to guess it. */

import { afterEach, expect, it, vi } from 'vitest';

import { gatewaySettings } from '../../../../src/features/redis/cluster/gateway-settings.ts';
import type { RedisConfig } from '../../../../src/features/redis/cluster/redis-config.ts';

afterEach(() => vi.unstubAllEnvs());

/** Only the settings are computed; no port is opened. */
function settingsWith(password: string, flags: RedisConfig) {
  vi.stubEnv('OMNIKV_REDIS_PASSWORD', password);
  return gatewaySettings(undefined, { tls: false, ...flags });
}

it.each(['[::]:6379', '0.0.0.0:6379', 'db1:6379'])(
  'a gateway at %s needs a password of 16 characters, or none of its own',
  (listen) => {
    for (const short of ['a'.repeat(15), 'é'.repeat(15)]) {
      expect(() => settingsWith(short, { listen })).toThrow(
        expect.objectContaining({
          code: 'OMNIKV_INVALID_CONFIG',
          message: expect.stringMatching(/OMNIKV_REDIS_PASSWORD .*at least 16 characters/),
        }),
      );
    }
    expect(settingsWith('a'.repeat(16), { listen }).password).toBe('a'.repeat(16));
    expect(settingsWith('', { listen }).password).toBeUndefined();
  },
);

it.each([{}, { port: 6379 }, { listen: '127.0.0.1:6379' }, { listen: 'localhost:6379' }])(
  'a gateway that only this host reaches accepts a short password: %o',
  (flags) => {
    expect(settingsWith('a', flags).password).toBe('a');
  },
);
