/** Reads and writes the settings of CONFIG that the cluster stores. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import type { EvictionPolicy } from '../../../../core/store/kv/model/eviction.ts';
import { lastAnswerOf } from '../../engine/batch/answers.ts';
import type { HiddenCommand, Words } from '../../engine/batch/hidden-command.ts';
import { HIDDEN } from '../../engine/batch/hidden-commands.ts';
import { CommandError } from '../../engine/model/errors.ts';
import { formatEventFlags, parseEventFlags } from '../../engine/model/notifications.ts';
import { STORED_SETTINGS, type StoredSetting } from '../../engine/model/stored-settings.ts';
import { commandUnit } from '../model/units.ts';
import { isUnknownOutcome, replyOfFailure } from '../requests/failures.ts';
import type { ClientState } from './client-state.ts';
import { policyOf, readFigures } from './figures.ts';

const { eventFlags, policies, slowerThanMs } = STORED_SETTINGS;

export async function getStored(setting: StoredSetting, client: ClientState): Promise<ByteString> {
  const { db } = client;
  if (setting === policies) return policyOf(await readFigures(client), db);
  return setting === eventFlags
    ? await read(HIDDEN.getNotifyFlags, [], client)
    : await read(HIDDEN.getSetting, [setting.name], client);
}

/** The text has been checked. Throws a `CommandError`, or the error of a failed read. */
export async function setStored(
  setting: StoredSetting,
  text: ByteString,
  client: ClientState,
): Promise<void> {
  if (setting === policies) await setPolicy(text.toLowerCase() as EvictionPolicy, client);
  else if (setting === eventFlags) await setEventFlags(text, client);
  else await write(HIDDEN.setSetting, [setting.name, text], client);
  if (setting === slowerThanMs) client.gateway.slowCommands.thresholdMs = slowerThanMs.parse(text);
}

/** Applications set this whenever they start, so a value that changes nothing is not written. */
async function setEventFlags(letters: ByteString, client: ClientState): Promise<void> {
  const mode = client.user === 0 ? 'replace' : 'add';
  const current = await getStored(eventFlags, client);
  const wanted = formatEventFlags(parseEventFlags(mode === 'add' ? letters + current : letters)!);
  if (wanted !== current) await write(HIDDEN.setNotifyFlags, [mode, wanted], client);
}

/**
 * Sets the policy of all databases. A value that changes nothing is not written, so it needs neither an
 * admin nor feature level 5.
 */
async function setPolicy(policy: EvictionPolicy, client: ClientState): Promise<void> {
  const { usage, eviction } = await readFigures(client);
  const current = eviction?.policies ?? ['noeviction'];
  if (usage !== undefined && current.every((each) => each === policy)) return;
  const change = { policy, db: undefined, keepsQuota: true };
  await client.gateway.cluster
    .send({ kind: 'setQuota', quotaBytes: undefined, eviction: change })
    .catch((error: unknown) => failWrite(error, client));
}

async function read<Args extends Words>(
  command: HiddenCommand<Args, ByteString>,
  args: Args,
  client: ClientState,
): Promise<ByteString> {
  const unit = commandUnit(command.encode(args), client);
  const { result } = await client.gateway.batcher.readFor(unit, client);
  return command.decode(lastAnswerOf(result));
}

async function write<Args extends Words>(
  command: HiddenCommand<Args>,
  args: Args,
  client: ClientState,
): Promise<void> {
  try {
    const unit = commandUnit(command.encode(args), client);
    command.decode(lastAnswerOf((await client.gateway.batcher.writeFor(unit)).result));
  } catch (error) {
    failWrite(error, client);
  }
}

function failWrite(error: unknown, client: ClientState): never {
  if (!(error instanceof OmnikvError)) throw error;
  // An error reply would say that nothing has happened (G5).
  if (isUnknownOutcome(error)) client.abort(error.message);
  throw new CommandError(replyOfFailure(error, { isRead: false }).text);
}
