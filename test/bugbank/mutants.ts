/**
 * The bug bank lists real incidents, each as a mutant or with the reason why it cannot occur.
 *
 * An incident's number is never reused.
 */

import type { Mutant, NotApplicable } from './mutant.js';
import { ACCESS_MUTANTS } from './mutants/access.js';
import { ARCHIVE_MUTANTS } from './mutants/archive.js';
import { AUDIT_MUTANTS } from './mutants/audit.js';
import { AWAITED_APPEND_MUTANTS } from './mutants/awaited-appends.js';
import { BUCKET_MUTANTS } from './mutants/buckets.js';
import { ARRIVAL_ORDER_MUTANTS } from './mutants/arrival-order.js';
import { ASSERTION_MUTANTS } from './mutants/assertions.js';
import { AUTHORITY_MUTANTS } from './mutants/authority.js';
import { CHOSEN_PASSWORD_MUTANTS } from './mutants/chosen-passwords.js';
import { CLIENT_MUTANTS } from './mutants/client.js';
import { CONFIRMED_READ_MUTANTS } from './mutants/confirmed-reads.js';
import { COORDINATION_MUTANTS } from './mutants/coordination.js';
import { COST_MUTANTS } from './mutants/costs.js';
import { DISK_MUTANTS } from './mutants/disk.js';
import { DISTANT_HOST_MUTANTS } from './mutants/distant-host.js';
import { DAMAGE_MUTANTS } from './mutants/damage.js';
import { DOWNTIME_MUTANTS } from './mutants/downtime.js';
import { DURABILITY_MUTANTS } from './mutants/durability.js';
import { ELECTION_AND_READ_MUTANTS } from './mutants/election-and-reads.js';
import { EVICTION_MUTANTS } from './mutants/eviction.js';
import { FIELD_EXPIRY_MUTANTS } from './mutants/field-expiry.js';
import { ABANDONED_POP_MUTANTS } from './mutants/abandoned-pops.js';
import { FORK_MUTANTS } from './mutants/forks.js';
import { GATEWAY_MUTANTS } from './mutants/gateway.js';
import { IMPORT_MUTANTS } from './mutants/import.js';
import { KEPT_BACKUP_MUTANTS } from './mutants/kept-backup.js';
import { KEPT_LOG_MUTANTS } from './mutants/kept-log.js';
import { PREFIX_MUTANTS } from './mutants/prefixes.js';
import { KUBERNETES_MUTANTS } from './mutants/kubernetes.js';
import { KEY_EVENT_MUTANTS } from './mutants/key-events.js';
import { LARGE_COMMAND_MUTANTS } from './mutants/large-commands.js';
import { LOG_FOUNDING_MUTANTS } from './mutants/log-founding.js';
import { FUNCTION_MUTANTS } from './mutants/functions.js';
import { FULL_STORE_MUTANTS } from './mutants/full-store.js';
import { MACHINE_EFFECT_MUTANTS } from './mutants/machine-effects.js';
import { MACHINE_MUTANTS } from './mutants/machine.js';
import { MEMBER_MUTANTS } from './mutants/members.js';
import { LONG_COMMAND_MUTANTS } from './mutants/long-commands.js';
import { REDIS_MUTANTS } from './mutants/redis.js';
import { OBJECT_STORE_MUTANTS } from './mutants/object-store.js';
import { NARROWING_MUTANTS } from './mutants/narrowing.js';
import { NET_EFFECT_MUTANTS } from './mutants/net-effects.js';
import { OUTCOME_MUTANTS } from './mutants/outcomes.js';
import { OVERLAP_MUTANTS } from './mutants/overlap.js';
import { PREFERRED_LEADER_MUTANTS } from './mutants/preferred-leader.js';
import { REDIS_QUEUE_MUTANTS } from './mutants/redis-queues.js';
import { REPLACEMENT_MUTANTS } from './mutants/replacement.js';
import { REPLICATION_MUTANTS } from './mutants/replication.js';
import { REQUEST_MUTANTS } from './mutants/requests.js';
import { SUCCESSOR_MUTANTS } from './mutants/successors.js';
import { RESCUE_MUTANTS } from './mutants/rescue.js';
import { RESTORE_MUTANTS } from './mutants/restore.js';
import { SEVERAL_ARCHIVES_MUTANTS } from './mutants/several-archives.js';
import { RIDER_MUTANTS } from './mutants/riders.js';
import { SLOW_DISK_MUTANTS } from './mutants/slow-disks.js';
import { SLOW_LINK_MUTANTS } from './mutants/slow-links.js';
import { DELETED_FILE_MUTANTS } from './mutants/deleted-files.js';
import { SNAPSHOT_MUTANTS } from './mutants/snapshots.js';
import { USER_MACHINE_MUTANTS } from './mutants/user-machine.js';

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
