/** What the queues add to `config/nodeN.toml`, and the limits of their metrics. */

import type { FeatureSetting } from '../../core/config/feature-setting.ts';

/** A queue with due jobs is stuck after this long without a worker. */
export const QUEUE_STUCK_MS = 300_000;
export const MAX_WATCHED_QUEUES = 5_000;
/** With `queue_names`, this many queues get series of their own. */
export const MAX_NAMED_QUEUES = 100;

export const QUEUE_NAMES: FeatureSetting<boolean> = {
  name: 'showsQueueNames',
  table: 'http',
  key: 'queue_names',
  rule: (rules) => rules.SWITCH,
  defaultValue: false,
  comment: [
    `Whether the metrics name up to ${MAX_NAMED_QUEUES} job queues, instead of adding them up by`,
    'library and database. A name is part of a key, and may name a customer. Only',
    'the leader reports the queues, so set this on every node.',
  ],
};

export const QUEUE_SETTINGS = [QUEUE_NAMES];
