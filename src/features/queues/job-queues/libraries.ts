/** The known job libraries. Each has a folder that says how to recognise its queues and carry its jobs. */

import { BULL } from './bull/carrier.ts';
import { recogniseBull } from './bull/queues.ts';
import { CELERY } from './celery/carrier.ts';
import { recogniseCelery } from './celery/queues.ts';
import { LARAVEL } from './laravel/carrier.ts';
import { recogniseLaravel } from './laravel/queues.ts';
import type { Carrier } from './model/carrier.ts';
import type { JobQueue, LibraryName, Recogniser } from './model/declaration.ts';
import { RQ } from './rq/carrier.ts';
import { recogniseRq } from './rq/queues.ts';
import { SIDEKIQ } from './sidekiq/carrier.ts';
import { recogniseSidekiq } from './sidekiq/queues.ts';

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
