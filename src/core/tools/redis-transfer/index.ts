/** Reads Redis keys of any type in pages, from a cluster, a Redis server or its file. */

export {
  clusterExchange,
  firstRedisCursor,
  readAppliedIdx,
  runWrites,
  unitOf,
} from './cluster-exchange.js';
export { clusterKeys } from './cluster-keys.js';
export { RedisClusterSource } from './cluster-source.js';
export { DatabaseReader, scanCommand, scanKeys, type KeyFacts } from './database-reader.js';
export {
  accepted,
  errorOfRejection,
  readTime,
  RejectionError,
  type Answer,
  type Exchange,
} from './exchange.js';
export {
  bytesIn,
  describeKey,
  workOf,
  type KeyPiece,
  type KeyPlace,
  type KeyType,
  type PackedKey,
} from './key-piece.js';
export {
  ALL_DATABASES,
  type Finding,
  type ImportSource,
  type NativeKey,
  type Unfinished,
  type Writes,
} from './import-source.js';
export { readLeaderClock, type WallClock } from './leader-clock.js';
export { RdbSource } from './rdb-source.js';
export { readKeys, withFieldTtls } from './read-database.js';
export { pairsOf } from './read-key.js';
export { isUrl, parseRedisUrl, socketAddress, type RedisAddress } from './redis-address.js';
export { SourceConnection, type ConnectOptions } from './source-connection.js';
export { MAX_SKEW_MS, RedisSource, writesBetween, type Overview } from './redis-source.js';
