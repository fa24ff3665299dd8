/**
 * The bytes that protocol 13 added keep their meaning. So do the encodings of feature level 7 that the
 * cluster in `test/fixtures/level-7` did not use.
 */

import { expect, it } from 'vitest';

import { decodeAll } from '../../../../src/core/base/codec/decoded.ts';
import * as renewal from '../../../../src/features/hosts/certificates/renewal.ts';
import * as founding from '../../../../src/features/hosts/founding/index.ts';
import { PORT_SERVICES } from '../../../../src/features/hosts/port-services/index.ts';
import { accessStateField, type AccessState } from '../../../../src/core/store/kv/model/access.ts';
import type { AuthorityState } from '../../../../src/core/store/kv/model/authority.ts';
import type { AccessChange } from '../../../../src/core/store/kv/operations/access.ts';
import {
  decodeCommand,
  encodeCommand,
} from '../../../../src/core/store/kv/operations/command-codec.ts';
import type { Command } from '../../../../src/core/store/kv/operations/command.ts';
import { readEffects } from '../../../../src/core/store/kv/redis/effect-codec.ts';
import { flusherOf, flushNoteOf } from '../../../../src/core/store/kv/redis/flush-note.ts';
import type { Effect } from '../../../../src/core/store/kv/redis/model/effect.ts';
import {
  decodeZoneNotice,
  encodeZoneNotice,
} from '../../../../src/features/monitor/node/zone-codec.ts';
import { encodeEffects } from '../kv/redis/redis-state.ts';
import { LocalRedis } from '../../../features/redis/engine/local-redis.ts';
import { bodyOf, valueOf } from './frames.ts';
import { describeRecording, reply, request, written, type Sample } from './protocol-samples.ts';

const WALL_MS = 1_800_000_000_000;
const CLUSTER_ID = '0123456789abcdef0123456789abcdef';
const ADDRESS = 'db1.example:16664';
const CURRENT = { id: 'a'.repeat(64), name: 'omnikv old', certificate: 'old certificate' };
const NEXT = { id: 'b'.repeat(64), name: 'omnikv new', certificate: 'new certificate' };
const KEY_HASH = 'c'.repeat(64);
const OFFER = {
  role: 'writer',
  name: 'shop',
  prefix: 'shop:',
  prefixes: ['shop:', 'é:'],
} as const;
const USER = { ...OFFER, db: 4, isFlushDenied: true } as const;
const PASSWORD_HASH = '01'.repeat(32);
const SALT = '02'.repeat(16);
const ACCESS = {
  lastPid: 2,
  nodes: [],
  grants: [{ ...OFFER, serial: 20, sinceMs: WALL_MS }],
  invitations: [],
};
const AUTHORITY: AuthorityState = {
  phase: { idx: 900, name: 'both', current: CURRENT, next: NEXT },
  confirmed: [1, 2],
  rotation: {
    startedAtMs: WALL_MS,
    isReady: true,
    renewals: [
      { serial: 20, keyHash: KEY_HASH, status: 'issued', idx: 903 },
      { serial: 21, keyHash: KEY_HASH, status: 'renewed', idx: 904 },
      { serial: 22, keyHash: KEY_HASH, status: 'lapsed', idx: 905 },
    ],
    nextKeyHolders: { pids: [1, 2], abovePid: 4 },
  },
  keyHolders: { pids: [1], abovePid: 3 },
  retired: ['d'.repeat(64)],
  inheritedId: CURRENT.id,
  droppedNext: { id: 'e'.repeat(64), name: 'omnikv dropped', certificate: 'dropped certificate' },
};

function zoneNotice(zone: string | undefined): Sample {
  const decode = (frame: Uint8Array) => valueOf(decodeZoneNotice(bodyOf(frame)));
  return { value: { zone }, bytes: encodeZoneNotice({ zone }), decode };
}

function payload<T>(
  codec: { encode(value: T): Uint8Array; decode(bytes: Uint8Array): T },
  value: NoInfer<T>,
): Sample {
  return { value, bytes: codec.encode(value), decode: (bytes) => codec.decode(bytes) };
}

function accessEntry(change: AccessChange): Sample {
  const operation = { kind: 'access', change } as const;
  const value: Command = { kind: 'request', sessionId: 7, sequence: 8, operation };
  return { value, bytes: encodeCommand(value), decode: (bytes) => valueOf(decodeCommand(bytes)) };
}

function accessState(value: AccessState): Sample {
  return {
    value,
    bytes: written((writer) => accessStateField.write(writer, value)),
    decode: (bytes) => valueOf(decodeAll(bytes, (reader) => accessStateField.read(reader))),
  };
}

const PROTOCOL_SAMPLES: Readonly<Record<string, Sample>> = {
  zone: zoneNotice('east'),
  noZone: zoneNotice(undefined),
  finishUpgrade: request({ kind: 'finishUpgrade', level: 7 }),
  abandon: request({ kind: 'abandon', ends: 5, survivors: [3, 4], isCheck: false }),
  abandonCheck: request({ kind: 'abandon', ends: 5, survivors: [3, 4], isCheck: true }),
  gatewayAssertions: request({
    kind: 'gatewayAssertions',
    notice: { host: 'app.example', place: '6379', failureCount: 2 },
  }),
  archiveAssertion: request({ kind: 'archiveAssertion' }),
  authorityState: request({ kind: 'authorityState' }),
  openRotation: reply({ kind: 'authorityState', state: ACCESS, authority: AUTHORITY }),
  neverRotated: reply({ kind: 'authorityState', state: ACCESS, authority: undefined }),
  rotateAuthority: request({ kind: 'rotateAuthority', phaseIdx: 900 }),
  renewalStatus: request({ kind: 'renewalStatus' }),
  awaitedRenewal: reply({ kind: 'renewalStatus', phaseIdx: 900, isAwaited: true }),
  inviteWithPrefixes: request({
    kind: 'invite',
    id: '0123456789abcdef',
    offer: OFFER,
    validForMs: 60_000,
  }),
  namedArchiveReport: request({
    kind: 'namedArchiveReport',
    name: {
      id: '0a1b2c3d',
      location: { path: 's3://backups/shop', host: 'db1.example', isEncrypted: true },
      histories: ['e7626845', '072725cb'],
    },
    report: { keepFromIdx: 900, ageMs: 250, windowStartMs: WALL_MS, gapCount: 2, error: 'full' },
  }),
  dropArchive: request({ kind: 'dropArchive', id: '0a1b2c3d' }),
  dropAllArchives: request({ kind: 'dropArchive', id: undefined }),
  successorClaim: payload(PORT_SERVICES.succession.response, { address: ADDRESS, ageMs: 250 }),
  strangerClaim: payload(PORT_SERVICES.succession.response, { address: ADDRESS, ageMs: undefined }),
  successor: payload(PORT_SERVICES.succession.request, {
    clusterId: CLUSTER_ID,
    address: ADDRESS,
    ageMs: 250,
  }),
  keyRequest: payload(PORT_SERVICES.authorityKey.request, NEXT.id),
  keyAnswer: payload(PORT_SERVICES.authorityKey.response, 'text in place of a key'),
  noKey: payload(PORT_SERVICES.authorityKey.response, undefined),
  renewalRequest: payload(renewal.renewalRequestCodec, {}),
  successorRenewalRequest: payload(renewal.successorRequestCodec, { clusterId: CLUSTER_ID }),
  renewalAnswer: payload(renewal.renewalAnswerCodec, {
    certificate: 'client certificate',
    authorities: [CURRENT.certificate, NEXT.certificate],
    isRotating: true,
  }),
  enrolmentRequest: payload(founding.enrolmentRequestCodec, { name: 'omnikv-smoke-test' }),
  enrolmentResponse: payload(founding.enrolmentResponseCodec, { invitation: 'an invitation' }),
  damagedNode: payload(founding.damagedNodeCodec, {
    clusterId: CLUSTER_ID,
    pid: 2,
    address: ADDRESS,
  }),
  damageInvited: payload(founding.damageAnswerCodec, { kind: 'invited', text: 'an invitation' }),
  damageWait: payload(founding.damageAnswerCodec, { kind: 'wait', text: 'no leader' }),
  damageRejected: payload(founding.damageAnswerCodec, { kind: 'rejected', text: 'no member' }),
};

const LEVEL_SAMPLES: Readonly<Record<string, Sample>> = {
  userWithPrefixes: accessEntry({
    kind: 'password',
    user: USER,
    passwordHash: PASSWORD_HASH,
    nowMs: WALL_MS,
  }),
  stateWithUserAndAuthority: accessState({
    ...ACCESS,
    users: [{ ...USER, serial: 30, sinceMs: WALL_MS, passwordHash: PASSWORD_HASH, salt: SALT }],
    authority: AUTHORITY,
  }),
  flushNoteOfUser: {
    value: [{ user: 'shop' }, undefined],
    bytes: encodeEffects(flushNoteOf({ userName: 'shop' })),
    decode: (bytes) => Array.from(readEffects(bytes), flusherOf),
  },
};

describeRecording('protocol-13.txt', PROTOCOL_SAMPLES);
describeRecording('level-7/encodings.txt', LEVEL_SAMPLES);

it('the calls of protocol 13 keep the names by which a TLS handshake selects them', () => {
  expect(PORT_SERVICES).toMatchObject({
    succession: { name: 'omnikv-succession' },
    authorityKey: { name: 'omnikv-authority-key' },
    renewal: { name: 'omnikv-renewal' },
    successorRenewal: { name: 'omnikv-successor-renewal' },
    enrolment: { name: 'enrolment' },
    damage: { name: 'damaged' },
  });
});

it('a user with several prefixes finds its library under the recorded name of its owner', () => {
  const owner = 'shop 4 no-flush cart:\xffshop:\xff\xc3\xa9:';
  const code = "#!lua name=shop\nredis.register_function('answer', function() return 42 end)";
  const put = (key: string, field: string, value: string): Effect => {
    return { kind: 'edit', db: 18, key, edit: { kind: 'hashPut', field, value } };
  };
  const stored = [
    put(`libraries ${owner}`, 'shop', code),
    put(`functions ${owner}`, 'answer', '4fea9872a124042560e416fe549a3f6762fe9afb shop'),
  ];
  const redis = new LocalRedis();
  redis.store.beginEffects(encodeEffects(stored), 0, 7).run(Infinity);
  const prefixes = ['shop:', '\xc3\xa9:', 'cart:'];
  redis.rights = { mayWrite: true, userName: 'shop', db: 4, isFlushDenied: true, prefixes };
  redis.db = 4;
  expect(redis.run('FCALL', 'answer', '0')).toBe(':42\r\n');
});
