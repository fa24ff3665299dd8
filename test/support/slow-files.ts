/**
 * The files that `npm run test:slow` runs, because they would take `npm test` beyond five minutes,
 * or need more than it may ask for. CI runs both commands.
 */

/** The sweeps over seeds, crash states and mutants, and each other in-process file that takes over four seconds. */
export const SLOW_PURE = [
  'test/bugbank/{bank,simulator}.test.ts',
  'test/crash/*.test.ts',
  'test/explore/*.test.ts',
  'test/lab/simulator/*.test.ts',
  'test/core/store/kv/frozen-state.test.ts',
  'test/core/store/kv/redis/collections.test.ts',
  'test/core/store/kv/redis/snapshots.test.ts',
  'test/core/store/kv/row-values.test.ts',
  'test/features/redis/lua/sandbox.test.ts',
  'test/core/log/omnipaxos/reconfiguration.test.ts',
  'test/core/log/omnipaxos/slow-disks.test.ts',
  'test/features/redis/engine/commands.test.ts',
  'test/features/redis/engine/safeguards.test.ts',
  'test/core/client/client.test.ts',
  'test/features/redis/replica/cache-memory.test.ts',
  'test/core/node/replica/many-watches.test.ts',
  'test/core/node/replica/memory-guard.test.ts',
  'test/features/redis/replica/redis-eviction.test.ts',
  'test/features/redis/replica/redis-full-store.test.ts',
  'test/features/redis/replica/redis-overdue.test.ts',
  'test/features/redis/replica/redis-replacement.test.ts',
  'test/features/redis/replica/redis-rounds.test.ts',
  'test/core/node/replica/snapshots.test.ts',
  'test/features/hosts/authority/model.test.ts',
  'test/features/redis/gateway/arrival-order.test.ts',
  'test/features/redis/gateway/blocking.test.ts',
  'test/features/redis/gateway/commands.test.ts',
  'test/features/redis/gateway/faults.test.ts',
  'test/features/redis/gateway/large-data.test.ts',
  'test/features/redis/gateway/long-work.test.ts',
  'test/features/redis/gateway/notifications.test.ts',
  'test/features/redis/gateway/pubsub.test.ts',
  'test/features/redis/gateway/riders.test.ts',
  'test/features/redis/gateway/rights.test.ts',
  'test/features/redis/gateway/sentinel.test.ts',
  'test/features/redis/gateway/several-gateways.test.ts',
  'test/features/redis/gateway/tracking.test.ts',
  'test/features/backup/archive/archiver.test.ts',
  'test/features/backup/archive/large-archives.test.ts',
  'test/features/backup/archive/wrong-clocks.test.ts',
  'test/features/backup/snapshots/level-5.test.ts',
  'test/features/backup/snapshots/replaced-clusters.test.ts',
  'test/features/backup/snapshots/restore-cluster.test.ts',
  'test/lab/checker/check-history.test.ts',
  'test/features/transfer/formats/import-formats.test.ts',
  'test/features/transfer/import/replace-keys.test.ts',
  'test/features/transfer/undo/carry-jobs.test.ts',
];

/** `npm test` must pass without root, and with only the programs that `.ci/as-user` provides. */
const WITH_FURTHER_NEEDS = [
  'test/core/base/platform/linux/guard-names.system.test.ts', // perl
  'test/core/base/platform/processes.system.test.ts', // ps
  'test/features/redis/rdb/servers.system.test.ts', // redis-server
  'test/core/cluster/other-user.system.test.ts', // root
  'test/system/disk-order.test.ts', // strace
  'test/features/backup/object-store/bucket-network.system.test.ts', // openssl
];

/** The longest files with real processes. The README's journeys and the comparisons with Redis stay in `npm test`. */
export const SLOW_SYSTEM = [
  ...WITH_FURTHER_NEEDS,
  'test/core/base/platform/directory-guard.system.test.ts',
  'test/features/hosts/tls/tls.system.test.ts',
  'test/features/machine/state/replicate.system.test.ts',
  'test/features/machine/embedded/missed-change.system.test.ts',
  'test/features/machine/embedded/operating.system.test.ts',
  'test/features/machine/embedded/restore.system.test.ts',
  'test/core/cluster/cli-lock.system.test.ts',
  'test/core/cluster/nodes.system.test.ts',
  'test/core/cluster/other-places.system.test.ts',
  'test/core/cluster/pause.system.test.ts',
  'test/core/client/sockets.system.test.ts',
  'test/system/self-replacement.test.ts',
  'test/system/server.test.ts',
  'test/system/unreadable-folders.test.ts',
  'test/features/backup/archive/archive.system.test.ts',
  'test/features/backup/archive/continue-archive.system.test.ts',
  'test/features/backup/object-store/bucket-behaviours.system.test.ts',
];
