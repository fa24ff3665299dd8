/** What Redis adds to `config/nodeN.toml`. The gateway has a file of its own. */

import {
  DEFAULT_REDIS_WORK_LIMIT,
  MAX_REDIS_WORK_LIMIT,
  REDIS_TRIAL_WORK,
} from '../../core/base/limits.ts';
import type { FeatureSetting } from '../../core/config/feature-setting.ts';

export const WORK_LIMIT: FeatureSetting<number> = {
  name: 'redisWorkLimit',
  table: 'redis',
  key: 'work_limit',
  rule: (rules) => rules.whole(REDIS_TRIAL_WORK, MAX_REDIS_WORK_LIMIT),
  defaultValue: DEFAULT_REDIS_WORK_LIMIT,
  comment: [
    'The work that one Redis command, script or EXEC may do before it is discarded,',
    `from ${REDIS_TRIAL_WORK} to ${MAX_REDIS_WORK_LIMIT}. A unit is 10 to 20 ns of CPU time, and the cluster`,
    "serves nothing else meanwhile. The leader's setting counts.",
  ],
};

export const REDIS_SETTINGS = [WORK_LIMIT];
