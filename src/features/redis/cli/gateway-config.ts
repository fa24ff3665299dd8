/** Turns the flags of a gateway into its settings. `get` loads the flags, and must not load this code with them. */

import { readRedisFlags, type RedisConfig } from '../cluster/redis-config.ts';
import { workingDirectory } from '../../../core/base/platform/surroundings.ts';
import { listenFlag, type Prefix } from './gateway-flags.ts';

/** Throws `OMNIKV_USAGE`. */
export function gatewayConfigOf(
  flags: Readonly<Record<string, unknown>>,
  prefix: Prefix,
): RedisConfig {
  const flag = (name: string) => [prefix + name, flags[prefix + name]] as const;
  const [namesFlag, names] = flag('names');
  const isPort = typeof flags.redis === 'string' && /^\d+$/.test(flags.redis);
  return readRedisFlags(
    {
      port: isPort ? ['redis', Number(flags.redis)] : flag('port'),
      listen: [listenFlag(prefix), isPort ? undefined : flags[listenFlag(prefix)]],
      noPassword: ['no-password', flags['no-password']],
      advertise: flag('advertise'),
      names: [namesFlag, typeof names === 'string' ? names.split(',') : undefined],
      tls: flag('tls'),
      certificateFile: flag('certificate'),
      keyFile: flag('key'),
      passwordFile: flag('password-file'),
      masterName: flag('master-name'),
      clusterMode: ['cluster-mode', flags['cluster-mode']],
      http: flag('http'),
    },
    workingDirectory(),
  );
}
