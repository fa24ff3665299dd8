/**
 * The files that `npm run test:slow` runs, because they would take `npm test` beyond five minutes,
 * or need more than it may ask for. CI runs both commands.
 */

/** The sweeps over seeds, crash states and mutants, and each other in-process file that takes over four seconds. */
export const SLOW_PURE = [
  'test/bugbank/{bank,simulator}.test.ts',
  'test/crash/*.test.ts',
  'test/explore/*.test.ts',
  'test/tools/simulator/*.test.ts',
  'test/logic/kv/frozen-state.test.ts',
  'test/logic/kv/redis/collections.test.ts',
  'test/logic/kv/redis/snapshots.test.ts',
  'test/logic/kv/row-values.test.ts',
  'test/logic/lua/sandbox.test.ts',
  'test/logic/omnipaxos/reconfiguration.test.ts',
  'test/logic/omnipaxos/slow-disks.test.ts',
  'test/logic/redis-commands/commands.test.ts',
  'test/logic/redis-commands/safeguards.test.ts',
  'test/runtime/client/client.test.ts',
  'test/runtime/replica/cache-memory.test.ts',
  'test/runtime/replica/many-watches.test.ts',
  'test/runtime/replica/memory-guard.test.ts',
  'test/runtime/replica/redis-eviction.test.ts',
  'test/runtime/replica/redis-full-store.test.ts',
  'test/runtime/replica/redis-overdue.test.ts',
  'test/runtime/replica/redis-replacement.test.ts',
  'test/runtime/replica/redis-rounds.test.ts',
  'test/runtime/replica/snapshots.test.ts',
  'test/runtime/server/authority/model.test.ts',
  'test/services/redis-gateway/arrival-order.test.ts',
  'test/services/redis-gateway/blocking.test.ts',
  'test/services/redis-gateway/commands.test.ts',
  'test/services/redis-gateway/faults.test.ts',
  'test/services/redis-gateway/large-data.test.ts',
  'test/services/redis-gateway/long-work.test.ts',
  'test/services/redis-gateway/notifications.test.ts',
  'test/services/redis-gateway/pubsub.test.ts',
  'test/services/redis-gateway/riders.test.ts',
  'test/services/redis-gateway/rights.test.ts',
  'test/services/redis-gateway/sentinel.test.ts',
  'test/services/redis-gateway/several-gateways.test.ts',
  'test/services/redis-gateway/tracking.test.ts',
  'test/tools/archive/archiver.test.ts',
  'test/tools/archive/large-archives.test.ts',
  'test/tools/archive/wrong-clocks.test.ts',
  'test/tools/backup/level-5.test.ts',
  'test/tools/backup/replaced-clusters.test.ts',
  'test/tools/backup/restore-cluster.test.ts',
  'test/tools/checker/check-history.test.ts',
  'test/tools/formats/import-formats.test.ts',
  'test/tools/import/replace-keys.test.ts',
  'test/tools/undo/carry-jobs.test.ts',
];

/** `npm test` must pass without root, and with only the programs that `.ci/as-user` provides. */
const WITH_FURTHER_NEEDS = [
  'test/io/platform/linux/guard-names.system.test.ts', // perl
  'test/io/platform/processes.system.test.ts', // ps
  'test/logic/rdb/servers.system.test.ts', // redis-server
  'test/management/cluster/other-user.system.test.ts', // root
  'test/system/disk-order.test.ts', // strace
  'test/tools/object-store/bucket-network.system.test.ts', // openssl
];

/** The longest files with real processes. The README's journeys and the comparisons with Redis stay in `npm test`. */
export const SLOW_SYSTEM = [
  ...WITH_FURTHER_NEEDS,
  'test/io/platform/directory-guard.system.test.ts',
  'test/io/transport/tls.system.test.ts',
  'test/logic/machine/replicate.system.test.ts',
  'test/runtime/embedded/missed-change.system.test.ts',
  'test/runtime/embedded/operating.system.test.ts',
  'test/runtime/embedded/restore.system.test.ts',
  'test/management/cluster/cli-lock.system.test.ts',
  'test/management/cluster/nodes.system.test.ts',
  'test/management/cluster/other-places.system.test.ts',
  'test/management/cluster/pause.system.test.ts',
  'test/runtime/client/sockets.system.test.ts',
  'test/system/self-replacement.test.ts',
  'test/system/server.test.ts',
  'test/system/unreadable-folders.test.ts',
  'test/tools/archive/archive.system.test.ts',
  'test/tools/archive/continue-archive.system.test.ts',
  'test/tools/object-store/bucket-behaviours.system.test.ts',
];
