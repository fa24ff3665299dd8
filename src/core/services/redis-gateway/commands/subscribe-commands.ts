/** SUBSCRIBE, UNSUBSCRIBE and their variants, which answer with one push message for each name. */

import { CHECK_TOPICS, type TopicKind } from '../../../logic/redis-commands/commands/pubsub.js';
import { isSentinelPattern } from '../../../logic/redis-commands/commands/sentinel-channels.js';
import { ALL_KEYS, NO_KEYS, type Arguments } from '../../../logic/redis-commands/model/command.js';
import {
  isFilteredTopic,
  mayGetNotifications,
} from '../../../logic/redis-commands/model/notification-channels.js';
import { errorReply } from '../../../logic/redis-commands/model/reply.js';
import { NO_REPLY, type Answer } from '../model/connection.js';
import { commandUnit } from '../model/units.js';
import { INVALIDATION_CHANNEL } from '../tracking/tracker.js';
import type { ClientState, GatewayCommand } from './client-state.js';

/** Each is matched with all of Sentinel's channels, and no Sentinel client sends more in one command. */
const MAX_SENTINEL_PATTERNS = 16;

async function subscribe(kind: TopicKind, args: Arguments, client: ClientState): Promise<Answer> {
  const { batcher, subscriptions, users } = client.gateway;
  const names = args.slice(1);
  subscriptions.checkCapacity(client, names);
  // Every user may subscribe to the topics on which the gateway itself speaks.
  const ownTopics = new Set(
    kind === 'pattern'
      ? names.slice(0, MAX_SENTINEL_PATTERNS).filter((name) => isSentinelPattern(name))
      : names.filter((name) => kind === 'channel' && name === INVALIDATION_CHANNEL),
  );
  const needsPrefix = ownTopics.size > 0 || names.some((name) => mayGetNotifications(kind, name));
  const prefix = needsPrefix ? await users.readPrefix(client) : undefined;
  // The leader need not check the topics whose messages this gateway filters by the prefix.
  const checked =
    prefix === undefined || prefix === ''
      ? names
      : names.filter((name) => !ownTopics.has(name) && !isFilteredTopic(kind, name, prefix));
  const unit = commandUnit([CHECK_TOPICS, kind, ...checked], client);
  users.noteSubscriber(client.user);
  const { result, sinceIdx } = await batcher.readFor(unit, () => client.isEnding);
  if (result.kind === 'discarded') return errorReply(result.error);
  if (!client.isClosing) await subscriptions.subscribe(client, kind, names, sinceIdx, prefix);
  return NO_REPLY;
}

async function unsubscribe(kind: TopicKind, args: Arguments, client: ClientState): Promise<Answer> {
  const names = args.length > 1 ? args.slice(1) : [...client.topics[kind]];
  await client.gateway.subscriptions.unsubscribe(client, kind, names);
  return NO_REPLY;
}

function commandsOf(kind: TopicKind, prefix: string): GatewayCommand[] {
  const common = {
    kind: 'connection',
    isAllowedWhileSubscribed: true,
    inMulti: 'rejected',
    keys: kind === 'shard' ? ALL_KEYS : NO_KEYS,
  } as const;
  return [
    { ...common, name: `${prefix}subscribe`, arity: -2, run: subscribe.bind(undefined, kind) },
    { ...common, name: `${prefix}unsubscribe`, arity: -1, run: unsubscribe.bind(undefined, kind) },
  ];
}

export const SUBSCRIBE_COMMANDS: readonly GatewayCommand[] = [
  ...commandsOf('channel', ''),
  ...commandsOf('pattern', 'p'),
  ...commandsOf('shard', 's'),
];
