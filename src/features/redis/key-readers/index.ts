/** Reads Redis keys of any type in pages, from a cluster, a Redis server or its file. */

export {
  clusterExchange,
  firstRedisCursor,
  readAppliedIdx,
  runWrites,
  unitOf,
} from './cluster-exchange.ts';
export { RedisClusterSource } from './cluster-source.ts';
export { DatabaseReader, scanCommand, scanKeys, type KeyFacts } from './database-reader.ts';
export {
  accepted,
  errorOfRejection,
  readTime,
  RejectionError,
  type Answer,
  type Exchange,
} from './exchange.ts';
export {
  bytesIn,
  describeKey,
  workOf,
  type KeyPiece,
  type KeyPlace,
  type KeyType,
  type PackedKey,
} from './key-piece.ts';
export {
  ALL_DATABASES,
  type Finding,
  type ImportSource,
  type NativeKey,
  type Unfinished,
  type Writes,
} from './import-source.ts';
export { readLeaderClock, type WallClock } from './leader-clock.ts';
export { RdbSource } from './rdb-source.ts';
export { readKeys, withFieldTtls } from './read-database.ts';
export { pairsOf } from './read-key.ts';
export { isUrl, parseRedisUrl, socketAddress, type RedisAddress } from './redis-address.ts';
export { SourceConnection, type ConnectOptions } from './source-connection.ts';
export { MAX_SKEW_MS, RedisSource, writesBetween, type Overview } from './redis-source.ts';
