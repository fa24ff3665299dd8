/** The known job libraries. Each has a folder that says how to recognise its queues and carry its jobs. */

import { BULL } from './bull/carrier.js';
import { recogniseBull } from './bull/queues.js';
import { CELERY } from './celery/carrier.js';
import { recogniseCelery } from './celery/queues.js';
import { LARAVEL } from './laravel/carrier.js';
import { recogniseLaravel } from './laravel/queues.js';
import type { Carrier } from './model/carrier.js';
import type { JobQueue, LibraryName, Recogniser } from './model/declaration.js';
import { RQ } from './rq/carrier.js';
import { recogniseRq } from './rq/queues.js';
import { SIDEKIQ } from './sidekiq/carrier.js';
import { recogniseSidekiq } from './sidekiq/queues.js';

/** Celery is last, because its lists can have any name, so it has to sample each one. */
export const RECOGNISERS: readonly Recogniser[] = [
  recogniseBull,
  recogniseSidekiq,
  recogniseLaravel,
  recogniseRq,
  recogniseCelery,
];

export const CARRIERS: Readonly<Record<LibraryName, Carrier>> = {
  BullMQ: BULL,
  Bull: BULL,
  Celery: CELERY,
  Sidekiq: SIDEKIQ,
  RQ,
  Laravel: LARAVEL,
};

export function carrierOf({ library }: JobQueue): Carrier {
  return CARRIERS[library];
}
