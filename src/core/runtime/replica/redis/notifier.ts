/**
 * Turns what a node applies into key-space notifications (G33). Redis commands report their events as
 * effects. Expiries and the writes of native clients have no such effect, so every node derives their
 * events from the entry and the stored setting, and all nodes arrive at the same sequence.
 */

import { bytesOfText, type ByteString } from '../../../base/codec/byte-string.js';
import type { Notification } from '../../../logic/redis-commands/batch/events.js';
import {
  activeEventFlags,
  EVENT_CLASSES,
  KEYEVENT_FLAG,
  KEYSPACE_FLAG,
  NOTIFY_SETTING,
  type EventClass,
} from '../../../logic/redis-commands/model/notifications.js';
import { NO_EXPIRY, type Expiry } from '../../../logic/kv/model/expiry.js';
import { REDIS_DATABASES, SETTINGS_DATABASE } from '../../../logic/kv/model/format-constants.js';
import type { Effect } from '../../../logic/kv/redis/model/effect.js';
import type { RedisData } from '../../../logic/kv/redis/redis-data.js';
import { storedSetting } from '../../../logic/kv/redis/settings.js';

export class Notifier {
  readonly #store: { readonly redis: RedisData };
  readonly #add: (notification: Notification) => void;
  #flags = 0;
  /** The latest entry with Redis effects. Its changes of native keys have events of their own. */
  #effectsIdx = -1;

  constructor(store: { readonly redis: RedisData }, add: (notification: Notification) => void) {
    this.#store = store;
    this.#add = add;
    this.readSetting();
  }

  /** Call this after a snapshot has replaced the state. */
  readSetting(): void {
    this.#flags = activeEventFlags(storedSetting(this.#store.redis, NOTIFY_SETTING));
  }

  onRedisEntry(index: number): void {
    this.#effectsIdx = index;
  }

  onEffect(index: number, effect: Effect): void {
    if (effect.kind === 'notify') this.#record(index, effect.event, effect.db, effect.key);
    else if (effect.kind === 'edit' && index !== this.#effectsIdx) {
      // The only edit of a clock entry ends fields.
      if (effect.db < REDIS_DATABASES && this.#isOn('hash'))
        this.#record(index, 'hexpired', effect.db, effect.key);
    } else if (effect.kind !== 'set' && effect.kind !== 'drop') return;
    else if (effect.db === SETTINGS_DATABASE && effect.key === NOTIFY_SETTING) {
      this.#flags = activeEventFlags(effect.kind === 'set' ? effect.value : undefined);
    } else if (effect.kind === 'drop' && effect.db < REDIS_DATABASES) {
      const { db, key, isExpired } = effect;
      if (isExpired) {
        if (this.#isOn('expired')) this.#record(index, 'expired', db, key);
      } else if (index !== this.#effectsIdx && this.#isOn('generic')) {
        this.#record(index, 'del', db, key);
      }
    }
  }

  onPut(index: number, key: string, isNew: boolean, setsTtl: boolean): void {
    if (this.#flags === 0) return;
    if (isNew) this.#onNative(index, 'new', 'new', key);
    this.#onNative(index, 'string', 'set', key);
    if (setsTtl) this.#onNative(index, 'generic', 'expire', key);
  }

  onDelete(index: number, key: string, isExpired: boolean): void {
    if (isExpired) this.#onNative(index, 'expired', 'expired', key);
    else this.#onNative(index, 'generic', 'del', key);
  }

  onTouch(index: number, key: string, oldExpiry: Expiry, expiry: Expiry): void {
    if (expiry !== NO_EXPIRY) this.#onNative(index, 'generic', 'expire', key);
    else if (oldExpiry !== NO_EXPIRY) this.#onNative(index, 'generic', 'persist', key);
  }

  #isOn(eventClass: EventClass): boolean {
    return this.#flags !== 0 && (this.#flags & EVENT_CLASSES[eventClass]) !== 0;
  }

  #onNative(index: number, eventClass: EventClass, event: string, key: string): void {
    if (index === this.#effectsIdx || !this.#isOn(eventClass)) return;
    this.#record(index, event, 0, bytesOfText(key));
  }

  #record(index: number, event: string, db: number, key: ByteString): void {
    const isForKeyspace = (this.#flags & KEYSPACE_FLAG) !== 0;
    const isForKeyevent = (this.#flags & KEYEVENT_FLAG) !== 0;
    this.#add({ kind: 'notification', index, db, key, event, isForKeyspace, isForKeyevent });
  }
}
