/**
 * The leader keeps the list of nodes up to date, and admits invited nodes in the order of their
 * ids.
 */

import { describe, expect, it } from 'vitest';

import type { KnownRoster } from '../../../../src/core/config/addresses-file.ts';
import { AddressBook } from '../../../../src/features/hosts/access/address-book.ts';
import {
  admitInOrder,
  nextRosterChange,
} from '../../../../src/features/hosts/access/roster-plan.ts';
import { AccessLog } from '../../../support/access-state.ts';

const nextChange = (log: AccessLog, addresses: Record<number, string> = {}) =>
  nextRosterChange(log.state, log.configuration, (pid) => addresses[pid]);

describe('the leader', () => {
  it('writes nothing until a member has an address, and then records the members first', () => {
    const log = new AccessLog({ hasRoster: false });
    expect(nextChange(log)).toBeUndefined();
    const changes = [];
    for (let change; (change = nextChange(log, { 2: 'db2:1' })) !== undefined; log.change(change)) {
      changes.push(change);
    }
    expect(changes).toEqual([
      { kind: 'roster', members: [1, 2, 3] },
      { kind: 'address', pid: 2, address: 'db2:1' },
    ]);
  });

  it('removes a former member, a node that was passed over, and one whose invitation was revoked', () => {
    const log = new AccessLog();
    const [passedOver, entered, revoked, joining] = [1, 2, 3, 4].map(() => log.joinNode());
    log.change({ kind: 'reserve', abovePid: 0 });
    expect(nextChange(log)).toBeUndefined();
    log.enter([1, 2, entered!.pid]);
    log.change({ kind: 'withdraw', id: revoked!.id });
    const removed = [];
    for (let change = nextChange(log); change?.kind === 'remove'; change = nextChange(log)) {
      removed.push(change.pid);
      log.change(change);
    }
    expect(removed).toEqual([3, passedOver!.pid, revoked!.pid]);
    expect(log.state.nodes.map(({ pid }) => pid)).toEqual([1, 2, entered!.pid, joining!.pid, 8]);
  });

  it.each([
    [[{ pid: 4 }], [1, 2, 3, 4]],
    [[{ pid: 4, replaces: 2 }], [1, 3, 4]],
    [
      [{ pid: 4 }, { pid: 5, replaces: 1 }],
      [2, 3, 4, 5],
    ],
    [
      [{ pid: 4 }, { pid: 5, hasCaughtUp: false }, { pid: 6 }],
      [1, 2, 3, 4],
    ],
    [[{ pid: 4, hasCaughtUp: false }, { pid: 5 }], undefined],
  ])('admits %j as the members %j', (given, expected) => {
    const candidates = given.map((fields) => {
      return { address: 'new:1', replaces: undefined, hasCaughtUp: true, ...fields };
    });
    expect(admitInOrder({ members: [1, 2, 3], lastPid: 3, nodes: [], candidates })).toEqual(
      expected,
    );
  });
});

describe('the address book', () => {
  const rosterWith = (address: string) =>
    ({ lastPid: 2, nodes: [{ pid: 2, address, standing: 'member' }] }) as const;

  function bookWithCache() {
    const saved: KnownRoster[] = [];
    const cached = { idx: 10, ...rosterWith('cached:1') };
    return {
      saved,
      book: new AddressBook({ pid: 1, address: 'own:1' }, cached, (roster) => saved.push(roster)),
    };
  }

  it('prefers its cache to the older states through which a restart replays', () => {
    const { book, saved } = bookWithCache();
    book.update(rosterWith('old:1'), 9);
    expect([book.addressOf(2), saved]).toEqual(['cached:1', []]);
    book.update(rosterWith('new:1'), 11);
    expect([book.addressOf(2), saved]).toEqual(['new:1', [{ idx: 11, ...rosterWith('new:1') }]]);
  });

  it('uses an announced address until the log changes that of the node', () => {
    const { book } = bookWithCache();
    book.announce(2, 'moved:1');
    book.announce(7, 'unknown:1');
    book.update(rosterWith('cached:1'), 11);
    expect([1, 2, 7].map((pid) => book.addressOf(pid))).toEqual(['own:1', 'moved:1', 'unknown:1']);
    book.update(rosterWith('later:1'), 12);
    expect(book.addressOf(2)).toBe('later:1');
  });
});
