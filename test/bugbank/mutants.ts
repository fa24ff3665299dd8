/**
 * The bug bank lists real incidents, each as a mutant or with the reason why it cannot occur.
 *
 * An incident's number is never reused.
 */

import type { Mutant, NotApplicable } from './mutant.ts';
import { ACCESS_MUTANTS } from './mutants/access.ts';
import { ARCHIVE_MUTANTS } from './mutants/archive.ts';
import { AUDIT_MUTANTS } from './mutants/audit.ts';
import { AWAITED_APPEND_MUTANTS } from './mutants/awaited-appends.ts';
import { BUCKET_MUTANTS } from './mutants/buckets.ts';
import { ARRIVAL_ORDER_MUTANTS } from './mutants/arrival-order.ts';
import { ASSERTION_MUTANTS } from './mutants/assertions.ts';
import { AUTHORITY_MUTANTS } from './mutants/authority.ts';
import { CHOSEN_PASSWORD_MUTANTS } from './mutants/chosen-passwords.ts';
import { CLIENT_MUTANTS } from './mutants/client.ts';
import { CONFIRMED_READ_MUTANTS } from './mutants/confirmed-reads.ts';
import { COORDINATION_MUTANTS } from './mutants/coordination.ts';
import { COST_MUTANTS } from './mutants/costs.ts';
import { DISK_MUTANTS } from './mutants/disk.ts';
import { DISTANT_HOST_MUTANTS } from './mutants/distant-host.ts';
import { DAMAGE_MUTANTS } from './mutants/damage.ts';
import { DOWNTIME_MUTANTS } from './mutants/downtime.ts';
import { DURABILITY_MUTANTS } from './mutants/durability.ts';
import { ELECTION_AND_READ_MUTANTS } from './mutants/election-and-reads.ts';
import { EVICTION_MUTANTS } from './mutants/eviction.ts';
import { FIELD_EXPIRY_MUTANTS } from './mutants/field-expiry.ts';
import { ABANDONED_POP_MUTANTS } from './mutants/abandoned-pops.ts';
import { FORK_MUTANTS } from './mutants/forks.ts';
import { GATEWAY_MUTANTS } from './mutants/gateway.ts';
import { IMPORT_MUTANTS } from './mutants/import.ts';
import { KEPT_BACKUP_MUTANTS } from './mutants/kept-backup.ts';
import { KEPT_LOG_MUTANTS } from './mutants/kept-log.ts';
import { PREFIX_MUTANTS } from './mutants/prefixes.ts';
import { KUBERNETES_MUTANTS } from './mutants/kubernetes.ts';
import { KEY_EVENT_MUTANTS } from './mutants/key-events.ts';
import { LARGE_COMMAND_MUTANTS } from './mutants/large-commands.ts';
import { LOG_FOUNDING_MUTANTS } from './mutants/log-founding.ts';
import { FUNCTION_MUTANTS } from './mutants/functions.ts';
import { FULL_STORE_MUTANTS } from './mutants/full-store.ts';
import { MACHINE_EFFECT_MUTANTS } from './mutants/machine-effects.ts';
import { MACHINE_MUTANTS } from './mutants/machine.ts';
import { MEMBER_MUTANTS } from './mutants/members.ts';
import { LONG_COMMAND_MUTANTS } from './mutants/long-commands.ts';
import { REDIS_MUTANTS } from './mutants/redis.ts';
import { OBJECT_STORE_MUTANTS } from './mutants/object-store.ts';
import { NARROWING_MUTANTS } from './mutants/narrowing.ts';
import { NET_EFFECT_MUTANTS } from './mutants/net-effects.ts';
import { OUTCOME_MUTANTS } from './mutants/outcomes.ts';
import { OVERLAP_MUTANTS } from './mutants/overlap.ts';
import { PREFERRED_LEADER_MUTANTS } from './mutants/preferred-leader.ts';
import { REDIS_QUEUE_MUTANTS } from './mutants/redis-queues.ts';
import { REPLACEMENT_MUTANTS } from './mutants/replacement.ts';
import { REPLICATION_MUTANTS } from './mutants/replication.ts';
import { REQUEST_MUTANTS } from './mutants/requests.ts';
import { SUCCESSOR_MUTANTS } from './mutants/successors.ts';
import { RESCUE_MUTANTS } from './mutants/rescue.ts';
import { RESTORE_MUTANTS } from './mutants/restore.ts';
import { SEVERAL_ARCHIVES_MUTANTS } from './mutants/several-archives.ts';
import { RIDER_MUTANTS } from './mutants/riders.ts';
import { SLOW_DISK_MUTANTS } from './mutants/slow-disks.ts';
import { SLOW_LINK_MUTANTS } from './mutants/slow-links.ts';
import { DELETED_FILE_MUTANTS } from './mutants/deleted-files.ts';
import { SNAPSHOT_MUTANTS } from './mutants/snapshots.ts';
import { USER_MACHINE_MUTANTS } from './mutants/user-machine.ts';

export const MUTANTS: readonly Mutant[] = [
  ...DURABILITY_MUTANTS,
  ...REPLICATION_MUTANTS,
  ...ELECTION_AND_READ_MUTANTS,
  ...REQUEST_MUTANTS,
  ...CLIENT_MUTANTS,
  ...DISK_MUTANTS,
  ...SNAPSHOT_MUTANTS,
  ...DELETED_FILE_MUTANTS,
  ...MEMBER_MUTANTS,
  ...MACHINE_MUTANTS,
  ...COORDINATION_MUTANTS,
  ...COST_MUTANTS,
  ...ACCESS_MUTANTS,
  ...AUTHORITY_MUTANTS,
  ...CHOSEN_PASSWORD_MUTANTS,
  ...ARCHIVE_MUTANTS,
  ...AUDIT_MUTANTS,
  ...AWAITED_APPEND_MUTANTS,
  ...BUCKET_MUTANTS,
  ...KEPT_BACKUP_MUTANTS,
  ...ASSERTION_MUTANTS,
  ...OBJECT_STORE_MUTANTS,
  ...IMPORT_MUTANTS,
  ...USER_MACHINE_MUTANTS,
  ...OUTCOME_MUTANTS,
  ...MACHINE_EFFECT_MUTANTS,
  ...REDIS_MUTANTS,
  ...LONG_COMMAND_MUTANTS,
  ...GATEWAY_MUTANTS,
  ...ABANDONED_POP_MUTANTS,
  ...KEPT_LOG_MUTANTS,
  ...KEY_EVENT_MUTANTS,
  ...PREFIX_MUTANTS,
  ...KUBERNETES_MUTANTS,
  ...ARRIVAL_ORDER_MUTANTS,
  ...REDIS_QUEUE_MUTANTS,
  ...RIDER_MUTANTS,
  ...CONFIRMED_READ_MUTANTS,
  ...FORK_MUTANTS,
  ...SLOW_DISK_MUTANTS,
  ...SLOW_LINK_MUTANTS,
  ...DISTANT_HOST_MUTANTS,
  ...PREFERRED_LEADER_MUTANTS,
  ...FULL_STORE_MUTANTS,
  ...EVICTION_MUTANTS,
  ...FIELD_EXPIRY_MUTANTS,
  ...FUNCTION_MUTANTS,
  ...REPLACEMENT_MUTANTS,
  ...RESCUE_MUTANTS,
  ...RESTORE_MUTANTS,
  ...SEVERAL_ARCHIVES_MUTANTS,
  ...SUCCESSOR_MUTANTS,
  ...LARGE_COMMAND_MUTANTS,
  ...DOWNTIME_MUTANTS,
  ...NARROWING_MUTANTS,
  ...LOG_FOUNDING_MUTANTS,
  ...DAMAGE_MUTANTS,
  ...OVERLAP_MUTANTS,
  ...NET_EFFECT_MUTANTS,
].sort((a, b) => a.id - b.id);

export const NOT_APPLICABLE: readonly NotApplicable[] = [
  {
    id: 7,
    title: 'the applied index is saved separately from the applied change (etcd 3.5)',
    reason: 'no applied index is stored: the state is rebuilt from the log (P7)',
  },
  {
    id: 25,
    title: 'recursion in the decoder (ioredis #2138)',
    reason: 'no format nests, so no decoder can recurse on its input (N10, byte-reader.ts)',
  },
  {
    id: 39,
    title: 'the identity of a request includes the node that forwards it',
    reason:
      "an entry of the log is the client's own command: it has no field that a node could write (K1)",
  },
];
