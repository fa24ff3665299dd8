/**
 * The limits on users, peers and the disk, and the bounds that depend on each other (R1).
 *
 * test/base/limits.test.ts asserts those dependencies. A constant that tunes only one file, such as a
 * client's retry count, is defined in that file. Sizes are in bytes, and times in milliseconds
 * unless the name says ticks. A limit that protects memory is checked before anything is allocated.
 */

export * from './limits/connections.js';
export * from './limits/data.js';
export * from './limits/event-loop.js';
export * from './limits/log.js';
export * from './limits/membership.js';
export * from './limits/process.js';
export * from './limits/protocol.js';
export * from './limits/queue-metrics.js';
export * from './limits/redis-execution.js';
export * from './limits/redis-gateway.js';
export * from './limits/requests.js';
export * from './limits/snapshots.js';
export * from './limits/time.js';
export * from './limits/watches.js';
