/** The access state gives out each id and each invitation once, and stays within its limits. */

import { describe, expect, it } from 'vitest';

import { RestoredState } from '../../../../src/features/backup/snapshots/restored-state.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import {
  checkOffer,
  isRemoved,
  NO_ACCESS,
  type ClientOffer,
} from '../../../../src/core/store/kv/model/access.ts';
import {
  MAX_GRANT_PREFIX_BYTES,
  MAX_GRANT_PREFIXES,
  MAX_GRANTS,
  MAX_INVITATIONS,
  MAX_ROSTER_NODES,
  MAX_USERS,
} from '../../../../src/core/store/kv/model/format-constants.ts';
import { MAX_SNAPSHOT_CHUNK_BYTES } from '../../../../src/core/base/limits.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { nextAccessChange } from '../../../../src/lab/simulator/clients/access-mix.ts';
import { decodeChunk, type SnapshotHead } from '../../../../src/core/store/wire/snapshot-codec.ts';
import { AccessLog, EXPIRES_AT_MS } from '../../../support/access-state.ts';
import { chunksOf } from '../../../support/snapshot-chunks.ts';

const SHOP: ClientOffer = { role: 'writer', name: 'shop', prefix: 'shop/' };
const NODE = { role: 'node', replaces: undefined } as const;
const CLUSTER_ID = '0'.repeat(32);
const denied = (reason: string) => ({ kind: 'accessDenied', reason });

function partsOf(machine: KvStateMachine) {
  return chunksOf(machine.freeze())
    .slice(0, -1)
    .map((chunk) => {
      const decoded = decodeChunk(chunk);
      if (!decoded.ok || decoded.value.kind === 'end') throw new Error('not a part of the state');
      return decoded.value;
    });
}

describe('an invitation', () => {
  it('is redeemed by one key, which gets the same answer again', () => {
    const log = new AccessLog();
    const id = log.invite(SHOP);
    const serial = log.machine.appliedIdx;
    const answer = { kind: 'redeemed', offer: SHOP, serial, pid: 0 };
    expect(log.redeem(id, { key: 'a' })).toEqual(answer);
    expect(log.redeem(id, { key: 'b' })).toEqual(denied('used'));
    expect(log.redeem(id, { key: 'a', nowMs: EXPIRES_AT_MS })).toEqual(answer);
    expect(log.state.grants).toEqual([{ ...SHOP, serial, sinceMs: 0 }]);
  });

  it('expires by the time in the entry', () => {
    const log = new AccessLog();
    const id = log.invite(SHOP);
    expect(log.redeem(id, { nowMs: EXPIRES_AT_MS })).toEqual(denied('expired'));
    expect(log.redeem(id, { nowMs: EXPIRES_AT_MS - 1 }).kind).toBe('redeemed');
  });

  it('is not consumed by a redemption of the wrong kind', () => {
    const log = new AccessLog();
    const [client, node] = [log.invite(SHOP), log.invite(NODE)];
    expect(log.redeem(client, { address: 'db2:1' })).toEqual(denied('needsNoAddress'));
    expect(log.redeem(node)).toEqual(denied('needsAddress'));
    expect(log.state.invitations.map(({ redemption }) => redemption)).toEqual([
      undefined,
      undefined,
    ]);
  });

  it('is removed when its name is revoked, so the client can redeem neither it nor a second one', () => {
    const log = new AccessLog();
    const [first, second] = [log.invite(SHOP), log.invite(SHOP)];
    log.redeem(first);
    expect(log.redeem(second)).toEqual(denied('nameTaken'));
    expect(log.tryInvite(SHOP).reply).toEqual(denied('nameTaken'));
    log.change({ kind: 'revoke', name: 'shop' });
    expect(log.state.grants).toEqual([]);
    for (const id of [first, second]) expect(log.redeem(id)).toEqual(denied('unknownInvitation'));
    expect(log.change({ kind: 'revoke', name: 'shop' })).toEqual(denied('unknownName'));
  });

  it.each([
    { ...SHOP, name: 'Shop' },
    { ...SHOP, name: '' },
    { ...SHOP, name: 'a'.repeat(64) },
    { ...SHOP, prefix: 'ä'.repeat(MAX_GRANT_PREFIX_BYTES) },
    { ...SHOP, prefix: '\ud800' },
    { ...SHOP, role: 'admin' as const },
  ])('cannot offer %j', (offer) => {
    expect(checkOffer(offer)?.code).toBe('OMNIKV_USAGE');
    expect(() => new AccessLog().tryInvite(offer)).toThrow(checkOffer(offer)?.message);
  });
});

describe('the id of a node', () => {
  it('is not given out before the members are recorded', () => {
    const log = new AccessLog({ hasRoster: false });
    expect(log.redeem(log.invite(NODE), { address: 'db2:1' })).toEqual(denied('noRoster'));
  });

  it('is above every id that was invited, reserved, a member or in use on the host', () => {
    const log = new AccessLog();
    expect(log.joinNode().pid).toBe(4);
    expect(log.change({ kind: 'reserve', abovePid: 0 })).toEqual({ kind: 'reserved', pid: 5 });
    log.enter([1, 2, 7]);
    expect(log.joinNode().pid).toBe(8);
    expect(log.redeem(log.invite(NODE), { address: 'a:1', abovePid: 20 })).toMatchObject({
      pid: 21,
    });
  });

  it('is not issued again, even to the same key, once the node has been a member', () => {
    const log = new AccessLog();
    const { id, pid } = log.joinNode();
    expect(log.redeem(id, { address: 'new:1' })).toMatchObject({ pid });
    log.enter([1, 2, 3, pid]);
    expect(log.redeem(id, { address: 'new:1' })).toEqual(denied('used'));
    log.enter([1, 2, 3]);
    log.change({ kind: 'remove', pid });
    expect(log.redeem(id, { address: 'new:1' })).toEqual(denied('used'));
  });

  it('is replaced by a new one if a later node entered first', () => {
    const log = new AccessLog();
    const [early, late] = [log.joinNode(), log.joinNode()];
    log.enter([1, 2, 3, late.pid]);
    log.change({ kind: 'remove', pid: early.pid });
    expect(isRemoved(log.state, early.pid)).toBe(true);
    expect(log.redeem(early.id, { key: 'b', address: 'new:1' })).toMatchObject({ pid: 6 });
  });

  it('is not removed while it is a member, even by an entry that was proposed earlier', () => {
    const log = new AccessLog();
    expect(log.change({ kind: 'remove', pid: 2 })).toEqual(denied('unknownNode'));
    const { pid } = log.joinNode();
    log.enter([1, 2, pid]);
    expect(log.change({ kind: 'remove', pid })).toEqual(denied('unknownNode'));
    log.change({ kind: 'remove', pid: 3 });
    expect([1, 2, 3, pid, pid + 1].filter((each) => isRemoved(log.state, each))).toEqual([3]);
  });
});

describe('the access state', () => {
  it('does not exist in a cluster that never used the network', () => {
    const log = new AccessLog({ hasRoster: false });
    log.enter([1, 2, 4]);
    expect(log.state).toBe(NO_ACCESS);
    expect(partsOf(log.machine)[0]).not.toHaveProperty('access');
  });

  it('drops finished invitations for new ones, but never an open one or that of a joining node', () => {
    const log = new AccessLog();
    const joining = log.joinNode();
    for (let count = 1; count < MAX_INVITATIONS; count++) log.invite(SHOP);
    expect(log.tryInvite(SHOP).reply).toEqual(denied('tooManyInvitations'));
    expect(log.tryInvite(SHOP, EXPIRES_AT_MS).reply.kind).toBe('accessChanged');
    expect(log.state.invitations).toHaveLength(MAX_INVITATIONS);
    expect(log.state.invitations[0]?.id).toBe(joining.id);
  });

  it('fits one snapshot chunk at its limits', () => {
    const log = new AccessLog();
    const prefixes = Array.from({ length: MAX_GRANT_PREFIXES }, (_, at) => {
      return String(at).padEnd(MAX_GRANT_PREFIX_BYTES / MAX_GRANT_PREFIXES, 'p');
    });
    const limit = { prefix: prefixes[0]!, prefixes };
    const offerOf = (count: number) => ({ ...SHOP, ...limit, name: String(count).padEnd(63, 'n') });
    for (let count = 0; count < MAX_GRANTS; count++) log.redeem(log.invite(offerOf(count)));
    expect(log.redeem(log.invite(SHOP))).toEqual(denied('tooManyGrants'));
    for (let count = 0; count < MAX_USERS; count++) {
      const user = { ...offerOf(MAX_GRANTS + count), role: 'writer', db: 0 } as const;
      log.change({ kind: 'password', user, passwordHash: 'a'.repeat(64), nowMs: 0 });
    }
    while (log.state.nodes.length < MAX_ROSTER_NODES) {
      log.change({ kind: 'reserve', abovePid: 0 });
      log.change({ kind: 'address', pid: log.state.lastPid, address: `${'h'.repeat(253)}:16664` });
    }
    expect(log.change({ kind: 'reserve', abovePid: 0 })).toEqual(denied('tooManyNodes'));
    expect(chunksOf(log.machine.freeze())[0]!.length).toBeLessThan(MAX_SNAPSHOT_CHUNK_BYTES);
    expect(partsOf(log.machine)[0]).toMatchObject({ access: log.state });
  });

  it('is the same after a replay as after loading a snapshot at any index', () => {
    const prng = new Prng('access');
    const replayed = new AccessLog({ hasRoster: false });
    const reloaded = new AccessLog({ hasRoster: false });
    for (let step = 0; step < 300; step++) {
      const change = nextAccessChange(prng);
      expect(reloaded.change(change)).toEqual(replayed.change(change));
      if (step % 50 === 49) for (const log of [replayed, reloaded]) log.enter([1, 20 + step]);
      const { machine } = reloaded;
      for (const part of partsOf(machine)) machine.load(part);
      machine.endLoading(machine.appliedIdx);
      expect(machine.digest()).toBe(replayed.machine.digest());
    }
    expect(chunksOf(reloaded.machine.freeze())).toEqual(chunksOf(replayed.machine.freeze()));
  });

  it('is part of the digest', () => {
    const digests = ['db1:1', 'db1:2'].map((address) => {
      const log = new AccessLog();
      log.change({ kind: 'address', pid: 1, address });
      return log.machine.digest();
    });
    expect(digests[0]).not.toBe(digests[1]);
  });

  it('is dropped by a restore', () => {
    const log = new AccessLog();
    log.redeem(log.invite(SHOP));
    const restored = new RestoredState({ clusterId: CLUSTER_ID, wallMs: 0, keepsDeadlines: true });
    const machine = new KvStateMachine();
    machine.load(restored.convert(partsOf(log.machine)[0] as SnapshotHead)!);
    expect(machine.access).toBe(NO_ACCESS);
  });
});
