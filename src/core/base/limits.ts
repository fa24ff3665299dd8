/**
 * The limits on users, peers and the disk, and the bounds that depend on each other (R1).
 *
 * test/core/base/limits.test.ts asserts those dependencies. A constant that tunes only one file, such as a
 * client's retry count, is defined in that file. Sizes are in bytes, and times in milliseconds
 * unless the name says ticks. A limit that protects memory is checked before anything is allocated.
 */

export * from './limits/connections.ts';
export * from './limits/data.ts';
export * from './limits/event-loop.ts';
export * from './limits/log.ts';
export * from './limits/membership.ts';
export * from './limits/process.ts';
export * from './limits/protocol.ts';
export * from './limits/redis-execution.ts';
export * from './limits/redis-gateway.ts';
export * from './limits/requests.ts';
export * from './limits/snapshots.ts';
export * from './limits/time.ts';
export * from './limits/watches.ts';
