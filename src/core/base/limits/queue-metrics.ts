/** The limits of the metrics of job queues. */

/** A queue with due jobs is stuck after this long without a worker. */
export const QUEUE_STUCK_MS = 300_000;
export const MAX_WATCHED_QUEUES = 5_000;
/** With `queue_names`, this many queues get series of their own. */
export const MAX_NAMED_QUEUES = 100;
