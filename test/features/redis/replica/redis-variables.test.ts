/** The variables of a library and the keys show the same calls (G63). */

import { describe, expect, it } from 'vitest';

import { unitOf } from '../engine/local-redis.ts';
import {
  cachesNoOldValue,
  cachesNoOldValueAfterAReset,
  countsARestartedCallOnce,
  hidesACallUntilItsLastPart,
  largeCount,
  letsAReadGoBeforeLaterWrites,
  limitAppends,
  LOAD,
  LONG,
  Shop,
  showsNoUndecidedCall,
} from './variable-scenarios.ts';

describe('while a call is replicated, a read', () => {
  it('sees nothing of it in the variables', showsNoUndecidedCall);
  it('sees nothing of it although its first parts are applied', hidesACallUntilItsLastPart);
  it('caches no value that the call replaces', () => cachesNoOldValue());

  it('caches no such value in variables that a load has renewed', () => {
    cachesNoOldValue((shop) => shop.startWrite(LOAD));
  });

  it('caches no such value in variables that replace oversized ones', cachesNoOldValueAfterAReset);

  it.each([0, LONG])('runs before the later calls (garbage: %i)', letsAReadGoBeforeLaterWrites);

  it('does not wait if neither changes a variable, and holds no call back', () => {
    const shop = new Shop();
    const { omniPaxos } = shop.leader;
    shop.holdDisks();
    shop.startWrite('FCALL raise 0');
    expect(shop.startRead('FCALL_RO counted 0').isAnswered()).toBe(true);
    const acceptedIdx = omniPaxos.getAcceptedIdx();
    shop.startWrite('FCALL raise 0');
    expect(omniPaxos.getAcceptedIdx()).toBe(acceptedIdx + 1);
  });

  it('holds back neither other reads nor other writes while it waits', () => {
    const shop = new Shop();
    const { omniPaxos } = shop.leader;
    shop.holdDisks();
    shop.startWrite('FCALL count 0');
    expect(shop.startRead('FCALL_RO counted 0').isAnswered()).toBe(false);
    expect(shop.startRead('GET n').isAnswered()).toBe(true);
    const acceptedIdx = omniPaxos.getAcceptedIdx();
    shop.startWrite('SET other 1');
    expect(omniPaxos.getAcceptedIdx()).toBe(acceptedIdx + 1);
  });

  it('is told to ask again before its deadline, and then holds no call back', () => {
    const shop = new Shop();
    shop.holdDisks();
    shop.startWrite('FCALL count 0');
    const read = shop.startRead('FCALL_RO counted 0', 100);
    const later = shop.startWrite('FCALL count 0');
    expect(read.body()).toMatchObject({ kind: 'redisPart', busyMs: expect.any(Number) as number });
    shop.releaseDisks();
    expect(later()).toBe(':2');
  });

  it('counts once although it ran before it had to wait', () => {
    const shop = new Shop();
    shop.holdDisks();
    shop.startWrite('FCALL raise 0');
    const read = shop.startRead('FCALL_RO tick 0');
    shop.ticks(3);
    shop.releaseDisks();
    expect([read.reply(), shop.query('FCALL_RO tick 0')]).toEqual([':1', ':2']);
  });
});

describe('a call counts once', () => {
  it('if it outgrows its trial', countsARestartedCallOnce);

  it('if it is a read that outgrows its trial', () => {
    const shop = new Shop();
    const lines = ['FCALL_RO tick 0', `FCALL_RO tick 0 ${LONG}`, 'FCALL_RO tick 0'];
    expect(lines.map((line) => shop.query(line))).toEqual([':1', ':2', ':3']);
  });

  it('if it is a large read among writes, which the gateway sends again', () => {
    const shop = new Shop();
    expect(shop.write('FCALL count 0', 'FCALL_RO report 0').stop).toBe('largeRead');
    shop.read(['FCALL_RO report 0']);
    expect(shop.call('FCALL count 0')).toBe(':102');
  });

  it('if the log has no capacity for its round at first', () => {
    const shop = new Shop();
    shop.call('FCALL count 0');
    const gate = limitAppends(shop);
    const writes = [shop.startWrite('FCALL count 0'), shop.startWrite('FCALL count 0')];
    expect(shop.query('FCALL_RO counted 0')).toBe('+1 of 1');
    gate.allowedCount = Infinity;
    expect(writes.map((write) => write())).toEqual([':2', ':3']);
  });
});

it('a large write that is given up resets only the variables that it has changed', () => {
  const shop = new Shop({ partBytes: 64 });
  const other = `#!lua name=other
    local n = 0
    redis.register_function('other', function() n = n + 1 return n end)`;
  shop.write(unitOf([['FUNCTION', 'LOAD', other]]), 'FCALL other 0', 'FCALL count 0');
  limitAppends(shop).allowedCount = 0;
  shop.startWrite(largeCount());
  const read = shop.startRead('FCALL_RO counted 0');
  shop.leader.diskRoom = 'none';
  expect(read.reply()).toBe('+0 of 1');
  shop.leader.diskRoom = 'enough';
  Reflect.deleteProperty(shop.leader.omniPaxos, 'appendNow');
  expect(shop.call('FCALL other 0')).toBe(':2');
});

it('a former leader answers a waiting read without the call that it could not decide', () => {
  const shop = new Shop();
  const old = shop.leader;
  shop.holdDisks();
  const followers = shop.followers(old);
  shop.startWrite('FCALL count 0');
  const read = shop.startRead('FCALL_RO counted 0');
  shop.isolate(old.pid);
  for (const { pid } of followers) shop.crash(pid);
  for (const { pid } of followers) shop.restart(pid);
  shop.isolate(old.pid);
  shop.releaseDisks();
  shop.until(() => followers.some(({ pid }) => shop.node(pid).omniPaxos.status().isServing));
  shop.mend();
  expect(read.reply()).toBe('+0 of 0');
});
