/** The settings of CONFIG that the cluster stores, so that they apply at every gateway and last. */

import type { ByteString } from '../../../base/codec/byte-string.js';
import { OmnikvError } from '../../../base/errors.js';
import {
  GET_NOTIFY_FLAGS,
  SET_NOTIFY_FLAGS,
} from '../../../logic/redis-commands/commands/notification-setting.js';
import {
  GET_SLOW_LOG_SETTING,
  SET_SLOW_LOG_SETTING,
} from '../../../logic/redis-commands/commands/statistics.js';
import type { Arguments } from '../../../logic/redis-commands/model/command.js';
import { CommandError } from '../../../logic/redis-commands/model/errors.js';
import {
  formatEventFlags,
  NOTIFY_SETTING,
  parseEventFlags,
} from '../../../logic/redis-commands/model/notifications.js';
import {
  SLOW_LOG_SETTINGS,
  SLOWER_THAN,
  thresholdMsOf,
} from '../../../logic/redis-commands/statistics/slow-log.js';
import { parseI64 } from '../../../logic/kv/model/signed.js';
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
  await write([SET_NOTIFY_FLAGS, mode, wanted], client);
}

async function write(args: Arguments, client: ClientState): Promise<void> {
  try {
    const unit = commandUnit(args, client);
    const { result } = await client.gateway.batcher.writeFor(unit);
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

function slowLogSetting({
  name,
  preset,
  min,
}: (typeof SLOW_LOG_SETTINGS)[number]): [string, StoredSetting] {
  const check = (value: ByteString): string | undefined => {
    const number = parseI64(value);
    if (number === undefined) return "argument couldn't be parsed into an integer";
    return number >= min
      ? undefined
      : `argument must be between ${min} and ${2n ** 63n - 1n} inclusive`;
  };
  const get = async (client: ClientState): Promise<ByteString> => {
    const unit = commandUnit([GET_SLOW_LOG_SETTING, name], client);
    const { result } = await client.gateway.batcher.readFor(unit, () => client.isEnding);
    return bulkStringOf(result) ?? String(preset);
  };
  const set: StoredSetting['set'] = async (value, client) => {
    await write([SET_SLOW_LOG_SETTING, name, value], client);
    if (name === SLOWER_THAN.name) client.gateway.slowCommands.thresholdMs = thresholdMsOf(value);
  };
  return [name, { isForUsers: false, check, get, set }];
}

export const STORED_SETTINGS: ReadonlyMap<string, StoredSetting> = new Map([
  ...SLOW_LOG_SETTINGS.map(slowLogSetting),
  [
    NOTIFY_SETTING,
    { isForUsers: true, check: checkNotifyFlags, get: getNotifyFlags, set: setNotifyFlags },
  ],
  ['maxmemory-policy', { isForUsers: false, check: checkPolicy, get: getPolicy, set: setPolicy }],
]);
