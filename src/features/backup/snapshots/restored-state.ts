/**
 * Converts an old cluster's state for a new cluster: drops locks, invitations, and the subscriptions
 * and held replies of Redis gateways (D40), replaces the Redis users and the credentials, and ages
 * deadlines (D41). The stored settings, such as eviction policies, stay. So do the keys that an
 * import has replaced and not yet saved (G50). The list of predecessors is never inherited (D47).
 *
 * A ticket is a client's place in a lock, as a holder or a waiter. Ageing advances the replicated
 * clock by the age of the state, so that keys with a TTL expire when they would have in the old
 * cluster.
 */

import { INHERITED_STAMP_MS } from '../../../core/store/kv/archive-state.ts';
import type { Coordination } from '../../../core/store/kv/frozen-state.ts';
import {
  levelOfUsers,
  NO_ACCESS,
  type Grant,
  type StoredUser,
} from '../../../core/store/kv/model/access.ts';
import type { AuthorityState } from '../../../core/store/kv/model/authority.ts';
import { ENDLESS, isDue, NO_EXPIRY, type Expiry } from '../../../core/store/kv/model/expiry.ts';
import {
  OPERATOR_LEVEL,
  REDIS_DATABASES,
  SETTINGS_DATABASE,
} from '../../../core/store/kv/model/format-constants.ts';
import type { CommandReply } from '../../../core/store/kv/operations/replies.ts';
import {
  CONTACTS_SETTING,
  formatContacts,
  formatPredecessors,
  PREDECESSORS_SETTING,
  type Predecessor,
} from '../../../core/store/kv/predecessors.ts';
import { belongsToReplacement } from '../../../core/store/kv/redis/replacement.ts';
import {
  expiriesOf,
  piecesOf,
  type RedisKeysPart,
} from '../../../core/store/kv/redis/snapshot-parts.ts';
import { ageingOf, FieldCounts, NO_AGEING, type Ageing } from './ageing.ts';
import type { StatePart } from './state-source.ts';
import { isExpectationKey } from '../../../core/store/kv/expectations.ts';

export interface RestoredStateOptions {
  readonly clusterId: string;
  /** The wall clock. */
  readonly wallMs: number;
  readonly keepsDeadlines: boolean;
  /** The Redis users of the new cluster. Default: none. */
  readonly users?: readonly StoredUser[] | undefined;
  /** The credentials of the new cluster. Default: none. */
  readonly grants?: readonly Grant[] | undefined;
  /** The clusters that the new one replaces. Default: none. */
  readonly predecessors?: readonly Predecessor[] | undefined;
  /** The retired authorities, and the one that is kept. Only feature level 7 can record them. */
  readonly authority?: AuthorityState | undefined;
}

/** One instance converts one state. Its counts are complete after the last part. */
export class RestoredState {
  ageing: Ageing = NO_AGEING;
  /** The keys that have a TTL, including the overdue ones. */
  expiringKeyCount = 0;
  /** The keys that the new cluster removes as soon as it has a leader. */
  overdueKeyCount = 0;
  readonly fields = new FieldCounts();
  droppedTicketCount = 0;
  oldAccess = NO_ACCESS;
  readonly #options: RestoredStateOptions;

  constructor(options: RestoredStateOptions) {
    this.#options = options;
  }

  /** Returns undefined if nothing of the part remains. */
  convert(part: StatePart): StatePart | undefined {
    switch (part.kind) {
      case 'head':
        return this.#convertHead(part);
      case 'sessions': {
        const sessions = part.sessions.filter(({ lastReply }) => !promisesTicket(lastReply));
        return sessions.length === 0 ? undefined : { ...part, sessions };
      }
      case 'oneShots': {
        const oneShots = part.oneShots.filter(({ reply }) => !promisesTicket(reply));
        return oneShots.length === 0 ? undefined : { ...part, oneShots };
      }
      case 'tickets':
        this.droppedTicketCount += part.tickets.length;
        return undefined;
      case 'rows':
        for (const expiry of part.expiries ?? []) this.#countExpiry(expiry);
        return part;
      case 'redisKeys':
        if (belongsToReplacement(part.db)) return part;
        if (part.db >= REDIS_DATABASES && part.db !== SETTINGS_DATABASE) return undefined;
        for (const expiry of expiriesOf(part)) this.#countExpiry(expiry);
        this.fields.add(part, ({ expiry }) => isDue(expiry, this.ageing.logMs));
        return part.db === SETTINGS_DATABASE ? withoutClusterSettings(part) : part;
      case 'fragment':
        return undefined;
      case 'stagedRows':
      case 'machineState':
        return part;
    }
  }

  /** The parts that follow the converted ones. */
  addedParts(): readonly RedisKeysPart[] {
    const { predecessors = [] } = this.#options;
    if (predecessors.length === 0) return [];
    const pieces = [
      { key: PREDECESSORS_SETTING, content: formatPredecessors(predecessors) },
      { key: CONTACTS_SETTING, content: formatContacts(predecessors) },
    ].map((piece) => ({ ...piece, isContinued: false, ...ENDLESS }));
    return [{ kind: 'redisKeys', db: SETTINGS_DATABASE, pieces }];
  }

  #countExpiry(expiry: Expiry): void {
    if (expiry !== NO_EXPIRY) this.expiringKeyCount += 1;
    if (isDue(expiry, this.ageing.logMs)) this.overdueKeyCount += 1;
  }

  #convertHead(head: Extract<StatePart, { kind: 'head' }>): StatePart {
    const { clusterId, wallMs, keepsDeadlines, users = [], grants = [] } = this.#options;
    this.oldAccess = head.access ?? NO_ACCESS;
    const coordination = withLevelFor(this.#options, head.coordination);
    this.ageing = ageingOf(coordination, keepsDeadlines ? undefined : wallMs);
    const authority = (coordination?.level ?? 0) >= OPERATOR_LEVEL && this.#options.authority;
    const kept = {
      ...(users.length > 0 && { users }),
      ...(grants.length > 0 && { grants }),
      ...(authority && { authority }),
    };
    return {
      ...head,
      clusterId,
      // The members of the old cluster are not those of the new one.
      configuration: undefined,
      // The new cluster inherits that it should have an archive, but not a time that may be wrong (Y11).
      stampMs: head.stampMs === undefined ? undefined : INHERITED_STAMP_MS,
      // A credential that was revoked after the backup must not return (D40).
      access: Object.keys(kept).length === 0 ? undefined : { ...NO_ACCESS, ...kept },
      coordination: coordination && {
        ...coordination,
        nowMs: this.ageing.logMs,
        // A backup of the new cluster must not count the same time again.
        wallMs: Math.max(coordination.wallMs, Math.floor(wallMs)),
      },
    };
  }
}

/**
 * The users may come from a later state, whose feature level is higher. A state with predecessors
 * must be unreadable for an older release, whose trial restore would inherit them.
 */
function withLevelFor(
  { users = [], predecessors = [] }: RestoredStateOptions,
  coordination: Coordination | undefined,
): Coordination | undefined {
  if (users.length + predecessors.length === 0) return coordination;
  const needed = predecessors.length > 0 ? OPERATOR_LEVEL : levelOfUsers(users);
  const level = Math.max(coordination?.level ?? 0, needed);
  return { nowMs: 0, wallMs: 0, quotaBytes: undefined, ...coordination, level };
}

/** These settings describe the old cluster and its surroundings, and not its data. */
function withoutClusterSettings(part: RedisKeysPart): RedisKeysPart | undefined {
  const all = [...piecesOf(part)];
  const pieces = all.filter(
    ({ key }) => key !== PREDECESSORS_SETTING && key !== CONTACTS_SETTING && !isExpectationKey(key),
  );
  if (pieces.length === all.length) return part;
  return pieces.length === 0 ? undefined : { ...part, pieces };
}

/**
 * Whether a stored reply says that the client holds or awaits a lock. A repeated request would get
 * that reply although the lock is gone, so the record with the reply is dropped. The client then
 * finds its session expired, or its request with an idempotency key runs again on the new locks.
 */
function promisesTicket(stored: CommandReply | undefined): boolean {
  if (stored?.kind !== 'executed') return false;
  const { kind } = stored.reply;
  return kind === 'held' || kind === 'waiting' || kind === 'renewed';
}
