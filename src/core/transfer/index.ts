/** Reads Redis keys of any type in pages, from a cluster or a Redis server, and writes them back. */

export { clusterExchange, firstRedisCursor } from './cluster-exchange.js';
export { DatabaseReader, type KeyFacts } from './database-reader.js';
export { RejectionError, type Exchange } from './exchange.js';
export { bytesIn, describeKey, workOf, type KeyPiece, type KeyType } from './key-piece.js';
export { KeyWriter } from './key-writer.js';
export type { Obstacle } from './read-database.js';
export { pairsOf } from './read-key.js';
export { isRedisUrl, parseRedisUrl } from './redis-address.js';
export { RedisConnection } from './redis-connection.js';
export { RedisSource, type Overview } from './redis-source.js';
