/** What Redis adds to the core's commands: `--redis`, the word `redis` in NODES, and `get --db`. */

import { boolean, string } from '@oclif/core/flags';

import { withFlags, type CommandFeature } from '../../../cli/extension/command-feature.ts';
import { databaseFlag } from '../../../cli/base/flags.ts';
import { advice, launch, omnikv } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { clusterModeFlag, noPasswordFlag } from './gateway-flags.ts';

const gateway = () => import('./redis-gateway.ts');

export const redisCommandFeature: CommandFeature = {
  init: withFlags(
    { redis: boolean({ description: 'let start and stop also run a gateway for Redis clients' }) },
    async (flags, context) => (await import('./init-steps.ts')).initSteps(flags.redis, context),
  ),
  // In `start`, `run` and `join`, `--redis` has a value, so users give it one in `init` too.
  explainInit(argv) {
    const [, port] = /(?:^| )--redis[ =]((?:\S*:)?\d+)(?: |$)/.exec(argv.join(' ')) ?? [];
    if (port === undefined) return undefined;
    const message = '--redis takes no port in init; start opens a port';
    const suggestions = [
      advice`omit --redis here, and then use ${launch(omnikv`start --redis ${port}`)}`,
    ];
    return new OmnikvError('OMNIKV_USAGE', message, { suggestions });
  },
  start: withFlags(
    {
      redis: string({
        helpValue: 'PORT|HOST:PORT',
        description:
          'from now on, serve Redis clients here, with a password; HOST defaults to 127.0.0.1',
      }),
      'no-password': noPasswordFlag(['redis']),
      'cluster-mode': clusterModeFlag(['redis']),
    },
    async (flags, context) => (await import('./start-steps.ts')).startSteps(flags, context),
  ),
  get: withFlags(
    { db: databaseFlag('read a key of any type in this database', ['node']) },
    async ({ db }, context) =>
      db === undefined ? undefined : (await import('./database-reads.ts')).getKey(db, context),
  ),
  companion: {
    word: 'redis',
    title: 'the Redis gateway',
    settingsFile: (layout) => layout.redisConfigFile,
    runsInGuest: true,
    stop: async (context, choice) => (await gateway()).stopChosenGateway(context, choice),
    restart: async (context, restart) => (await gateway()).restartChosenGateway(context, restart),
    checkRestart: async (cluster) =>
      (await import('../cluster/gateway-process.ts')).requireValidGateway(cluster),
  },
};
