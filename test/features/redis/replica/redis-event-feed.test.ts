/** What a node remembers for the gateways that follow notifications and changes. */

import { describe, expect, it } from 'vitest';

import {
  decodeEvents,
  type RedisEvent,
} from '../../../../src/features/redis/engine/batch/events.ts';
import { REDIS_MESSAGE_HISTORY_BYTES } from '../../../../src/core/base/limits.ts';
import { SUBSCRIPTIONS_DATABASE } from '../../../../src/core/store/kv/model/format-constants.ts';
import { EventFeed } from '../../../../src/features/redis/replica/event-feed.ts';
import type { ServerReplyBody } from '../../../../src/core/store/wire/client-messages.ts';

const LONG_KEY = 'k'.repeat(60_000);
const BURST_COUNT = Math.ceil((2 * REDIS_MESSAGE_HISTORY_BYTES) / LONG_KEY.length);
const POLL = { kind: 'redisEvents', waitMs: 0, wantsKeys: false, wantsMessages: false } as const;

class Node {
  readonly state = { appliedIdx: 0, isReadable: true };
  readonly feed: EventFeed;
  #reply: ServerReplyBody | undefined;
  readonly #sink = { reply: (_id: number, body: ServerReplyBody) => void (this.#reply = body) };

  constructor(maxLargeBytes = Infinity, prefix = '') {
    const options = { maxLargeBytes: () => maxLargeBytes, prefixesOf: () => [prefix] };
    this.feed = new EventFeed({ stateMachine: this.state, ...options });
  }

  expire(key: string, count = 1): void {
    const rest = { db: 0, key, event: 'expired', isForKeyspace: false, isForKeyevent: true };
    for (let at = 0; at < count; at++) {
      const index = this.state.appliedIdx++;
      this.feed.recordNotification({ kind: 'notification', index, ...rest });
    }
  }

  /** Returns the events from `since` on, or the code of the rejection. */
  read(
    wants: 'wantsKeys' | 'wantsMessages',
    since: number,
    isExtended = true,
  ): RedisEvent[] | string {
    const events: RedisEvent[] = [];
    const waiter = { sink: this.#sink, requestId: 1, arrivedAtMs: 0, deadlineAtMs: 1 };
    let cursor = since;
    do {
      const body = { ...POLL, [wants]: true, since: cursor };
      this.feed.submit(waiter, isExtended ? { ...body, isExtended } : body, undefined);
      this.feed.answer(0, 0);
      const reply = this.#reply!;
      if (reply.kind !== 'changes') return reply.kind === 'refused' ? reply.code : reply.kind;
      const decoded = decodeEvents(reply.changes);
      if (decoded.ok) events.push(...decoded.value.filter((event) => event.kind !== 'more'));
      cursor = reply.next;
    } while (cursor < this.state.appliedIdx);
    return events;
  }
}

describe('a burst of notifications', () => {
  it('is kept for a gateway that is reading', () => {
    const node = new Node();
    node.read('wantsMessages', 0);
    node.expire(LONG_KEY, BURST_COUNT);
    expect(node.read('wantsMessages', 0)).toHaveLength(BURST_COUNT);
  });

  it('takes no further memory without a reader, or beyond what the node can spare', () => {
    const [unread, small] = [new Node(), new Node(1_000_000)];
    small.read('wantsMessages', 0);
    for (const node of [unread, small]) {
      node.expire(LONG_KEY, BURST_COUNT);
      expect(node.read('wantsMessages', 0)).toBe('OMNIKV_HISTORY_GONE');
    }
  });

  it('fails a gateway that reads only messages only if it has displaced one', () => {
    const node = new Node();
    const publish = (message: string): void =>
      node.feed.record(node.state.appliedIdx++, { kind: 'publish', channel: 'c', message });
    publish('displaced');
    node.expire(LONG_KEY, BURST_COUNT);
    publish('kept');
    expect(node.read('wantsMessages', 1, false)).toMatchObject([{ message: 'kept' }]);
    expect(node.read('wantsMessages', 0, false)).toBe('OMNIKV_HISTORY_GONE');
  });
});

it('a gateway with a prefix gets only the notifications of its keys', () => {
  const node = new Node(Infinity, 'shop:');
  node.expire('bank:a');
  node.expire('shop:a');
  expect(node.read('wantsMessages', 0)).toMatchObject([{ key: 'shop:a' }]);
});

it('a node records all changes only while a gateway asks, and admits what it has missed', () => {
  const node = new Node();
  const write = () => node.feed.recordNativeWrite(node.state.appliedIdx++, 'k');
  const kindsSince = (index: number) =>
    new Set((node.read('wantsKeys', index) as RedisEvent[]).map(({ kind }) => kind));
  write();
  expect(kindsSince(0)).toEqual(new Set(['database']));
  write();
  expect(kindsSince(1)).toEqual(new Set(['key']));
  node.feed.expire(60_000);
  write();
  expect(kindsSince(2)).toEqual(new Set(['database']));
});

it('a node that is first asked in the middle of an entry admits that it has missed some of it', () => {
  const node = new Node();
  const waiter = {
    sink: { reply: () => undefined },
    requestId: 1,
    arrivedAtMs: 0,
    deadlineAtMs: 1,
  };
  node.state.isReadable = false;
  node.feed.submit(waiter, { ...POLL, since: 0, wantsKeys: true, isExtended: true }, undefined);
  Object.assign(node.state, { appliedIdx: 1, isReadable: true });
  expect(node.read('wantsKeys', 0)).toHaveLength(17);
});

describe('a poll for messages that has found none', () => {
  function start() {
    const node = new Node();
    const answeredIds: number[] = [];
    const sinks = [0, 1].map(() => ({ reply: (id: number) => void answeredIds.push(id) }));
    const poll = (requestId: number, gateway: number, waitMs: number): void => {
      const waiter = { sink: sinks[gateway]!, requestId, arrivedAtMs: 0, deadlineAtMs: 5_000 };
      const since = node.state.appliedIdx;
      node.feed.submit(waiter, { ...POLL, wantsMessages: true, since, waitMs }, undefined);
      node.feed.answer(0, 0);
    };
    return { node, answeredIds, poll };
  }

  it('ends when its own gateway asks for messages at once', () => {
    const { answeredIds, poll } = start();
    poll(1, 0, 2_000);
    poll(2, 1, 2_000);
    poll(3, 0, 0);
    expect(answeredIds).toEqual([1, 3]);
  });

  it('ends with the entry of an UNSUBSCRIBE, and the next one waits again', () => {
    const { node, answeredIds, poll } = start();
    poll(1, 0, 2_000);
    const edit = { kind: 'hashRemove', field: 'news' } as const;
    const db = SUBSCRIPTIONS_DATABASE;
    node.feed.record(node.state.appliedIdx++, { kind: 'edit', db, key: 'channel g', edit });
    poll(2, 0, 2_000);
    expect(answeredIds).toEqual([1]);
  });
});
