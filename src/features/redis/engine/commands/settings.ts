/** The commands behind CONFIG GET and CONFIG SET of the stored settings, and those of the expectations. */

import { HIDDEN } from '../batch/hidden-commands.ts';
import type { ArgumentCursor } from '../model/argument-cursor.ts';
import { hiddenCommand, type Command, type Context } from '../model/command.ts';
import { syntaxError } from '../model/errors.ts';
import { formatEventFlags, parseEventFlags } from '../model/notifications.ts';
import { OK, type Reply } from '../model/reply.ts';
import { checkAdmin, checkWriter } from '../model/rights.ts';
import {
  findStoredSetting,
  STORED_SETTINGS,
  type StoredSetting,
} from '../model/stored-settings.ts';
import { checkAllKeys } from './statistics.ts';
import { coversAll } from '../../../../core/store/kv/model/prefixes.ts';
import {
  EXPECTATIONS,
  formatGatewayExpectation,
  isExpectationKey,
} from '../../../../core/store/kv/expectations.ts';

const NOTIFY_SETTING = STORED_SETTINGS.eventFlags.key;

function settingOf(args: ArgumentCursor): StoredSetting {
  const setting = findStoredSetting(args.next());
  if (setting?.right !== 'writer') throw syntaxError();
  return setting;
}

function get(args: ArgumentCursor, context: Context): Reply {
  const { key, preset } = settingOf(args);
  return context.setting(key) ?? preset;
}

function set(args: ArgumentCursor, context: Context): Reply {
  checkWriter(context.rights);
  checkAllKeys(context);
  const { key, preset, check } = settingOf(args);
  const text = args.next();
  if (check(text) !== undefined) throw syntaxError();
  context.setSetting(key, text === preset ? undefined : text);
  return OK;
}

function flagsOf(context: Context): string {
  return context.setting(NOTIFY_SETTING) ?? '';
}

function setFlags(args: ArgumentCursor, context: Context): Reply {
  const { mayWrite, prefixes, db } = context.rights;
  // Other applications may depend on a class, so limited rights never suffice to turn one off.
  const mayTurnOff = mayWrite && coversAll(prefixes) && db === undefined;
  const replaces = args.oneOf(['add', 'replace']) === 'replace' && mayTurnOff;
  const flags = parseEventFlags(args.next() + (replaces ? '' : flagsOf(context)));
  if (flags === undefined) throw syntaxError();
  context.setSetting(NOTIFY_SETTING, flags === 0 ? undefined : formatEventFlags(flags));
  return OK;
}

function expect(args: ArgumentCursor, context: Context): Reply {
  checkAdmin(context.rights);
  const key = args.next();
  if (!isExpectationKey(key)) throw syntaxError();
  context.setSetting(key, args.next());
  return OK;
}

function forgetGateways(_args: ArgumentCursor, context: Context): Reply {
  checkAdmin(context.rights);
  context.setSetting(EXPECTATIONS.gateways, formatGatewayExpectation(false, context.wallMs));
  return OK;
}

export const SETTING_COMMANDS: readonly Command[] = [
  hiddenCommand(HIDDEN.expect, expect),
  hiddenCommand(HIDDEN.forgetGateways, forgetGateways, { audited: true }),
  hiddenCommand(HIDDEN.getSetting, get),
  hiddenCommand(HIDDEN.setSetting, set, { audited: true }),
  hiddenCommand(HIDDEN.getNotifyFlags, (_args, context) => flagsOf(context)),
  hiddenCommand(HIDDEN.setNotifyFlags, setFlags, { audited: true }),
];
