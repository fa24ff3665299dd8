/** Reads Redis keys of any type in pages, from a cluster, a Redis server or its file, and writes them back. */

export { clusterExchange, firstRedisCursor } from './cluster-exchange.js';
export { DatabaseReader, type KeyFacts } from './database-reader.js';
export { RejectionError, type Exchange } from './exchange.js';
export { bytesIn, describeKey, workOf, type KeyPiece, type KeyType } from './key-piece.js';
export { KeyWriter } from './key-writer.js';
export type { Finding, ImportSource, Unfinished } from './import-source.js';
export { RdbSource } from './rdb-source.js';
export { pairsOf } from './read-key.js';
export { isUrl, parseRedisUrl } from './redis-address.js';
export { SourceConnection } from './source-connection.js';
export { RedisSource, writesBetween } from './redis-source.js';
