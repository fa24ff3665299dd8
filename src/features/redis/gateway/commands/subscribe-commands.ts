/** SUBSCRIBE, UNSUBSCRIBE and their variants, which answer with one push message for each name. */

import { OmnikvError } from '../../../../core/base/errors.ts';
import { lastAnswerOf } from '../../engine/batch/answers.ts';
import { HIDDEN } from '../../engine/batch/hidden-commands.ts';
import { MAX_CHANNEL_BYTES, type TopicKind } from '../../engine/commands/pubsub.ts';
import { isSentinelChannel, isSentinelPattern } from '../../engine/commands/sentinel-channels.ts';
import { ALL_KEYS, NO_KEYS, type Arguments } from '../../engine/model/command.ts';
import { CommandError } from '../../engine/model/errors.ts';
import { isFilteredTopic, mayGetNotifications } from '../../engine/model/notification-channels.ts';
import { NO_REPLY, type Answer } from '../model/connection.ts';
import { commandUnit } from '../model/units.ts';
import { INVALIDATION_CHANNEL } from '../tracking/tracker.ts';
import type { ClientState, GatewayCommand } from './client-state.ts';
import { coversAll, type Prefixes } from '../../../../core/store/kv/model/prefixes.ts';

/** Each is matched with all of Sentinel's channels, and no Sentinel client sends more in one command. */
const MAX_SENTINEL_PATTERNS = 16;

async function subscribe(kind: TopicKind, args: Arguments, client: ClientState): Promise<Answer> {
  const { subscriptions } = client.gateway;
  const join = subscriptions.beginJoin(client, kind, args);
  if (join instanceof CommandError) throw join;
  try {
    const names = args.slice(1);
    const isAllowed = isCertainlyAllowed(names, client);
    const prefixes = isAllowed ? undefined : await checkRights(kind, names, client);
    const read = isAllowed ? () => readEndIdx(kind, client) : undefined;
    if (!client.isClosing) await subscriptions.subscribe(join, prefixes, read);
    return NO_REPLY;
  } finally {
    subscriptions.end(client, args);
  }
}

/** A Sentinel client needs the check all the same, because it must get an error during an outage. */
function isCertainlyAllowed(names: Arguments, client: ClientState): boolean {
  if (!client.gateway.users.mayUseAllNames(client)) return false;
  return names.every((name) => name.length <= MAX_CHANNEL_BYTES && !isSentinelChannel(name));
}

/** Throws unless the client may subscribe. Returns its prefixes, if a name may exceed them. */
async function checkRights(
  kind: TopicKind,
  names: Arguments,
  client: ClientState,
): Promise<Prefixes | undefined> {
  const { batcher, users } = client.gateway;
  // Every user may subscribe to the topics on which the gateway itself speaks.
  const ownTopics = new Set(
    kind === 'pattern'
      ? names.slice(0, MAX_SENTINEL_PATTERNS).filter((name) => isSentinelPattern(name))
      : names.filter((name) => kind === 'channel' && name === INVALIDATION_CHANNEL),
  );
  const needsPrefix = ownTopics.size > 0 || names.some((name) => mayGetNotifications(kind, name));
  const prefixes = needsPrefix ? await users.readPrefixes(client) : undefined;
  // The leader need not check the topics whose messages this gateway filters by the prefixes.
  const checked =
    prefixes === undefined || coversAll(prefixes)
      ? names
      : names.filter((name) => !ownTopics.has(name) && !isFilteredTopic(kind, name, prefixes));
  const unit = commandUnit(HIDDEN.checkTopics.encode([kind, ...checked]), client);
  const { result } = await batcher.readFor(unit, client);
  if (result.kind === 'discarded') throw new CommandError(result.error);
  users.notePrefixes(client, HIDDEN.checkTopics.tryDecode(lastAnswerOf(result)));
  return prefixes;
}

async function unsubscribe(kind: TopicKind, args: Arguments, client: ClientState): Promise<Answer> {
  const { subscriptions } = client.gateway;
  await subscriptions.unsubscribe(client, kind, args, () => readEndIdx(kind, client));
  subscriptions.end(client, args);
  return NO_REPLY;
}

/** The length of the log, after any outage (G31), or undefined if the client cannot read it. */
async function readEndIdx(kind: TopicKind, client: ClientState): Promise<number | undefined> {
  const unit = commandUnit(HIDDEN.checkTopics.encode([kind]), client);
  try {
    return (await client.gateway.batcher.readFor(unit, client)).sinceIdx;
  } catch (error) {
    if (error instanceof OmnikvError) return undefined;
    throw error;
  }
}

function commandsOf(kind: TopicKind, prefix: string): GatewayCommand[] {
  const common = {
    kind: 'connection',
    isAllowedWhileSubscribed: true,
    inMulti: 'rejected',
    keys: kind === 'shard' ? ALL_KEYS : NO_KEYS,
    hints: ['not_key'],
  } as const;
  return [
    {
      ...common,
      name: `${prefix}subscribe`,
      arity: -2,
      onArrival(args, client) {
        // The messages that are held from now on need the same check of the user as any other (G19).
        client.gateway.users.noteSubscriber(client.user);
        client.gateway.subscriptions.beginJoin(client, kind, args);
      },
      run: subscribe.bind(undefined, kind),
    },
    {
      ...common,
      name: `${prefix}unsubscribe`,
      arity: -1,
      onArrival: (args, client) => client.gateway.subscriptions.beginLeave(client, kind, args),
      run: unsubscribe.bind(undefined, kind),
    },
  ];
}

export const SUBSCRIBE_COMMANDS: readonly GatewayCommand[] = [
  ...commandsOf('channel', ''),
  ...commandsOf('pattern', 'p'),
  ...commandsOf('shard', 's'),
];
