/** Random requests, responses and announcements that concern access. */

import * as fc from 'fast-check';

import type { Offer } from '../../../../src/core/store/kv/model/access.ts';
import type { AccessChange } from '../../../../src/core/store/kv/operations/access.ts';
import type { OperationReply } from '../../../../src/core/store/kv/operations/replies.ts';
import type { Announcement } from '../../../../src/features/hosts/access/announcement-codec.ts';
import {
  BACKUP_KINDS,
  type ClientRequestBody,
  type ServerReplyBody,
} from '../../../../src/core/store/wire/client-messages.ts';
import { changeAt } from '../../../support/kept-run.ts';

const uint = fc.maxSafeNat();
const pid = fc.integer({ min: 1, max: 2 ** 32 - 1 });
const id = fc.stringMatching(/^[0-9a-f]{16}$/);
const keyHash = id.map((digits) => digits.repeat(4));
const name = fc.constantFrom('a', 'shop.eu-1', 'n'.repeat(63));
const address = fc.constantFrom('db1:16664', '[::1]:1');
const maybe = <T>(values: fc.Arbitrary<T>) => fc.option(values, { nil: undefined });
const few = <T>(values: fc.Arbitrary<T>) => fc.array(values, { maxLength: 3 });
const kind = <const Kind extends string>(value: Kind) => fc.constant(value);

const client = {
  role: fc.constantFrom('reader' as const, 'writer' as const),
  name,
  prefix: fc.constantFrom('', 'shop/', 'ä😀'),
};
const several = { ...client, prefix: kind('shop/'), prefixes: fc.constant(['shop/', 'ä😀', 'ÿ']) };
const offer: fc.Arbitrary<Offer> = fc.oneof(
  fc.record(client),
  fc.record(several),
  fc.record({ role: kind('admin'), name, prefix: kind('') }),
  fc.record({ role: kind('node'), replaces: maybe(pid) }),
);

const user = { ...client, db: maybe(fc.nat(15)) };

const authority = fc.record({ id: keyHash, name, certificate: address });
const ofRenewal = { nextId: keyHash, serial: uint };
const step = fc.oneof(
  fc.record({
    kind: kind('rotate'),
    phaseIdx: uint,
    current: authority,
    next: authority,
    nowMs: uint,
  }),
  fc.record({ kind: kind('confirm'), phaseIdx: uint, pid }),
  fc.record({ kind: kind('switch'), phaseIdx: uint, isForced: fc.boolean() }),
  fc.record({ kind: kind('back'), phaseIdx: uint }),
  fc.record({ kind: kind('finish'), phaseIdx: uint }),
  fc.record({ kind: kind('issue'), ...ofRenewal, keyHash }),
  fc.record({ kind: kind('renewed'), ...ofRenewal }),
  fc.record({ kind: kind('lapsed'), ...ofRenewal, renewedIdx: uint }),
);
const keyHolders = fc.record({ pids: few(pid), abovePid: pid });
const authorityState = fc.record({
  phase: maybe(
    fc.record({ idx: uint, name: kind('both'), current: authority, next: maybe(authority) }),
  ),
  confirmed: few(pid),
  rotation: maybe(
    fc.record({
      startedAtMs: uint,
      isReady: fc.boolean(),
      renewals: few(fc.record({ serial: uint, keyHash, status: kind('lapsed'), idx: uint })),
      nextKeyHolders: keyHolders,
    }),
  ),
  keyHolders,
  retired: few(keyHash),
  inheritedId: maybe(keyHash),
  droppedNext: maybe(authority),
});

const change: fc.Arbitrary<AccessChange> = fc.oneof(
  fc.record({ kind: kind('invite'), id, offer, nowMs: uint, expiresAtMs: uint }),
  fc.record({
    kind: kind('redeem'),
    id,
    keyHash,
    nowMs: uint,
    address: maybe(address),
    abovePid: pid,
  }),
  fc.record({
    kind: kind('password'),
    user: fc.oneof(fc.record(user), fc.record({ ...user, ...several })),
    passwordHash: keyHash,
    nowMs: uint,
  }),
  fc.record({
    kind: kind('chosenPassword'),
    user: fc.record(user),
    passwordHash: keyHash,
    salt: keyHash.map((hash) => hash.slice(32)),
    nowMs: uint,
  }),
  fc.record({
    kind: kind('secondPassword'),
    name,
    passwordHash: keyHash,
    salt: maybe(keyHash.map((hash) => hash.slice(32))),
    nowMs: uint,
  }),
  fc.record({ kind: kind('revokePassword'), name, which: fc.constantFrom('old', 'new') }),
  fc.record({ kind: kind('revoke'), name }),
  fc.record({ kind: kind('authority'), step }),
  fc.record({
    kind: kind('redeemUnder'),
    id,
    keyHash,
    nowMs: uint,
    address: maybe(address),
    abovePid: pid,
    authorityId: keyHash,
  }),
  fc.record({ kind: kind('withdraw'), id }),
  fc.record({ kind: kind('address'), pid, address }),
  fc.record({ kind: kind('roster'), members: few(pid) }),
  fc.record({ kind: kind('reserve'), abovePid: pid }),
  fc.record({ kind: kind('remove'), pid }),
);

export const accessRequest: fc.Arbitrary<ClientRequestBody> = fc.oneof(
  fc.record({ kind: fc.constantFrom('members' as const, 'accessState' as const) }),
  fc.record({ kind: kind('events') }),
  fc.record({ kind: kind('users') }),
  fc.record({ kind: kind('decidedLog'), fromIdx: uint }),
  fc.record({ kind: kind('logPage'), fromIdx: uint, toIdx: uint }),
  fc.record({
    kind: kind('namedArchiveReport'),
    name: fc.record({
      id: fc.constant('0a1b'),
      location: fc.record({ path: name, host: name, isEncrypted: fc.boolean() }),
      histories: fc.array(fc.constant('000001-0a1b2c3d'), { maxLength: 8 }),
    }),
    report: fc.record({
      keepFromIdx: maybe(uint),
      ageMs: maybe(uint),
      windowStartMs: maybe(uint),
      gapCount: uint,
      error: maybe(name),
    }),
  }),
  fc.record({
    kind: kind('outdatedPlaces'),
    id: fc.constant('0a1b'),
    places: fc.array(name, { maxLength: 3 }),
  }),
  fc.record({ kind: kind('archiveDisk'), id: fc.constant('0a1b'), isShared: fc.boolean() }),
  fc.record({ kind: kind('dropArchive'), id: maybe(fc.constant('0a1b')) }),
  fc.record({
    kind: kind('gatewayReport'),
    notice: fc.record({ host: name, place: fc.constant('1'), report: fc.constant(undefined) }),
  }),
  fc.record({
    kind: kind('gatewayAssertions'),
    notice: fc.record({ host: name, place: fc.constant('1'), failureCount: uint }),
  }),
  fc.record({
    kind: kind('gatewayConnections'),
    notice: fc.record({
      gateway: name,
      clients: fc.array(
        fc.record({
          name,
          user: name,
          host: name,
          connectionCount: uint,
          commandsPerSecond: uint,
          inputBytesPerSecond: uint,
          outputBytesPerSecond: uint,
          busiest: fc.option(
            fc.record({
              id: uint,
              port: uint,
              commandsPerSecond: uint,
              command: name,
              keyPrefix: name,
            }),
            { nil: undefined },
          ),
        }),
        { maxLength: 3 },
      ),
    }),
  }),
  fc.record({ kind: kind('archiveAssertion') }),
  fc.record({ kind: kind('authorityState') }),
  fc.record({ kind: kind('rotateAuthority'), phaseIdx: uint }),
  fc.record({ kind: kind('renewalStatus') }),
  fc.record({ kind: kind('forgetArchive') }),
  fc.record({ kind: kind('keptFlushes') }),
  fc.record({ kind: kind('forgetFlushes'), beforeIdx: uint }),
  fc.record({
    kind: kind('agreeToRescue'),
    by: fc.integer({ min: 1, max: 1_000 }),
    takesOver: fc.boolean(),
    isCheck: fc.boolean(),
  }),
  fc.record({
    kind: kind('abandon'),
    ends: fc.nat(),
    survivors: fc.array(fc.integer({ min: 1, max: 1_000 })),
    isCheck: fc.boolean(),
  }),
  fc.record({ kind: kind('finishUpgrade'), level: fc.nat(100) }),
  fc.record({ kind: kind('backupStored'), backup: fc.constantFrom(...BACKUP_KINDS) }),
  fc.record({ kind: kind('snapshotBytes'), snapshotIdx: uint, position: uint }),
  fc.record({ kind: kind('invite'), id, offer, validForMs: uint }),
  fc.record({
    kind: kind('execute'),
    command: fc.record({
      kind: kind('request'),
      sessionId: uint,
      sequence: uint,
      operation: fc.record({ kind: kind('access'), change }),
    }),
  }),
);

export const accessReply: fc.Arbitrary<OperationReply> = fc.oneof(
  fc.record({ kind: kind('accessChanged') }),
  fc.record({
    kind: kind('accessDenied'),
    reason: fc.constantFrom('used' as const, 'noRoster' as const),
  }),
  fc.record({ kind: kind('reserved'), pid }),
  fc.record({ kind: kind('redeemed'), offer, serial: uint, pid }),
);

export const accessResponse: fc.Arbitrary<ServerReplyBody> = fc.oneof(
  fc.record({
    kind: kind('members'),
    idx: uint,
    leader: pid,
    members: few(fc.record({ pid, address: maybe(address), isJoining: fc.boolean() })),
  }),
  fc.record({ kind: kind('events'), json: address }),
  fc.record({
    kind: kind('decidedLog'),
    compactedIdx: uint,
    decidedIdx: uint,
    wallMs: uint,
    entries: fc.uint8Array(),
  }),
  fc.record({ kind: kind('snapshotBytes'), sizeBytes: uint, bytes: fc.uint8Array() }),
  fc.record({
    kind: kind('keptFlushes'),
    record: fc.record({
      keepMs: uint,
      appliedIdx: uint,
      forgottenIdx: uint,
      changes: few(uint.map((index) => changeAt(index))),
      known: few(
        fc
          .tuple(uint, uint)
          .map((ends) => ({ fromIdx: Math.min(...ends), toIdx: Math.max(...ends) })),
      ),
      omittedIdx: uint,
      spared: few(fc.record({ db: fc.nat(15), omittedIdx: fc.nat() })),
      kept: few(
        fc.record({ index: uint, snapshotIdx: uint, untilMs: uint, hasLaterLog: fc.boolean() }),
      ),
      snapshotIdx: uint,
    }),
  }),
  fc.record({
    kind: kind('users'),
    users: few(fc.record({ ...user, serial: uint, sinceMs: uint })),
  }),
  fc.record({ kind: kind('renewalStatus'), phaseIdx: uint, isAwaited: fc.boolean() }),
  fc.record({
    kind: kind('authorityState'),
    state: fc.constant({ lastPid: 1, nodes: [], grants: [], invitations: [] }),
    authority: maybe(authorityState),
  }),
  fc.record({ kind: kind('invited'), invitation: address, expiresAtMs: uint }),
  fc.record({
    kind: kind('accessState'),
    state: fc.record({
      lastPid: pid,
      nodes: few(fc.record({ pid, address: maybe(address), standing: kind('member') })),
      grants: few(fc.record({ ...client, serial: uint, sinceMs: uint })),
      invitations: few(
        fc.record({
          id,
          offer,
          expiresAtMs: uint,
          redemption: maybe(fc.record({ keyHash, serial: uint, pid })),
        }),
      ),
    }),
  }),
);

export const announcement: fc.Arbitrary<Announcement> = fc.record({
  address,
  hasCaughtUp: fc.boolean(),
});
