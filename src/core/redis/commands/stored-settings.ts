/** The settings of CONFIG that the cluster stores, so that they apply at every gateway and last. */

import type { ByteString } from '../../codec/byte-string.js';
import { OmnikvError } from '../../errors.js';
import {
  GET_NOTIFY_FLAGS,
  SET_NOTIFY_FLAGS,
} from '../../keyspace/commands/notification-setting.js';
import { CommandError } from '../../keyspace/model/errors.js';
import {
  formatEventFlags,
  NOTIFY_SETTING,
  parseEventFlags,
} from '../../keyspace/model/notifications.js';
import { bulkStringOf, commandUnit } from '../model/units.js';
import { isUnknownOutcome, replyOfFailure } from '../requests/failures.js';
import type { ClientState } from './client-state.js';
import { checkPolicy, getPolicy, setPolicy } from './policy-setting.js';

export interface StoredSetting {
  /** Whether a user may set it, and not only a client with the gateway's own rights. */
  readonly isForUsers: boolean;
  /** Returns the reason if the value is not valid. */
  check(value: ByteString): string | undefined;
  get(client: ClientState): Promise<ByteString>;
  /** The value has been checked. Throws a `CommandError`, or the error of a failed read. */
  set(value: ByteString, client: ClientState): Promise<void>;
}

const NEEDS_UPGRADE =
  'ERR OMNIKV_UPGRADE_PENDING the leader runs an older omnikv. Install this version and run: omnikv restart --rolling';

function checkNotifyFlags(value: ByteString): string | undefined {
  if (parseEventFlags(value.replaceAll('m', '')) === undefined) {
    return "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
  }
  if (!value.includes('m')) return undefined;
  return "omnikv has no key-miss events, because a read is not logged; omit the class 'm'";
}

/** A leader of an earlier release does not know the command, and has no notifications. */
async function getNotifyFlags(client: ClientState): Promise<ByteString> {
  const unit = commandUnit([GET_NOTIFY_FLAGS], client);
  const { result } = await client.gateway.batcher.readFor(unit, () => client.isEnding);
  if (result.kind === 'discarded') throw new CommandError(result.error);
  return bulkStringOf(result) ?? '';
}

/** Applications set this whenever they start, so a value that changes nothing is not written. */
async function setNotifyFlags(value: ByteString, client: ClientState): Promise<void> {
  const mode = client.user === 0 ? 'replace' : 'add';
  const current = await getNotifyFlags(client);
  const wanted = formatEventFlags(parseEventFlags(mode === 'add' ? value + current : value)!);
  if (wanted === current) return;
  try {
    const unit = commandUnit([SET_NOTIFY_FLAGS, mode, wanted], client);
    const { result } = await client.gateway.batcher.execute(unit, false);
    if (result.kind === 'discarded') throw new CommandError(result.error);
    if (result.kind !== 'reply' || result.reply.startsWith('-'))
      throw new CommandError(NEEDS_UPGRADE);
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    // An error reply would say that nothing has happened (G5).
    if (isUnknownOutcome(error)) client.abort(error.message);
    throw new CommandError(replyOfFailure(error, { isRead: false }).text);
  }
}

export const STORED_SETTINGS: ReadonlyMap<string, StoredSetting> = new Map([
  [
    NOTIFY_SETTING,
    { isForUsers: true, check: checkNotifyFlags, get: getNotifyFlags, set: setNotifyFlags },
  ],
  ['maxmemory-policy', { isForUsers: false, check: checkPolicy, get: getPolicy, set: setPolicy }],
]);
