/** Redis users in the replicated state: their names, their formats, and their rights at the leader. */

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { bytesOfHex, hexOf } from '../../../../src/core/base/bytes.ts';
import { ByteReader } from '../../../../src/core/base/codec/byte-reader.ts';
import { ByteWriter } from '../../../../src/core/base/codec/byte-writer.ts';
import { ALL_RIGHTS, commonRights } from '../../../../src/features/redis/engine/model/rights.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import {
  accessStateField,
  levelOfUsers,
  type ClientOffer,
  type UserOffer,
} from '../../../../src/core/store/kv/model/access.ts';
import {
  LARGE_DATA_LEVEL,
  MAX_USERS,
  REDIS_LEVEL,
} from '../../../../src/core/store/kv/model/format-constants.ts';
import { decodeCommand } from '../../../../src/core/store/kv/operations/command-codec.ts';
import { levelOf } from '../../../../src/core/store/kv/operations/index.ts';
import { Authorizer } from '../../../../src/core/node/replica/access/authorizer.ts';
import {
  BatchRunner,
  type BatchRunnerOptions,
} from '../../../../src/features/redis/replica/batch-runner.ts';
import { decodeChunk } from '../../../../src/core/store/wire/snapshot-codec.ts';
import { LocalRedis } from '../../../features/redis/engine/local-redis.ts';
import { AccessLog } from '../../../support/access-state.ts';

const SHOP: UserOffer = { role: 'writer', name: 'shop', prefix: 'shop:', db: 3 };
const denied = (reason: string) => ({ kind: 'accessDenied', reason });

function creationOf(user: UserOffer) {
  return { kind: 'password', user, passwordHash: 'ab'.repeat(32), nowMs: 5 } as const;
}

describe('a user', () => {
  it('shares the names of the certificates, until it is revoked', () => {
    const log = new AccessLog();
    const id = log.invite({ role: 'reader', name: 'shop', prefix: '' });
    expect(log.change(creationOf(SHOP)).kind).toBe('accessChanged');
    expect(log.change(creationOf(SHOP))).toEqual(denied('nameTaken'));
    expect(log.redeem(id)).toEqual(denied('nameTaken'));
    log.change({ kind: 'revoke', name: 'shop' });
    log.redeem(log.invite({ role: 'reader', name: 'shop', prefix: '' }));
    expect(log.state.users).toBeUndefined();
    expect(log.change(creationOf(SHOP))).toEqual(denied('nameTaken'));
  });

  it('is rejected beyond the limit', () => {
    const log = new AccessLog();
    for (let n = 0; n < MAX_USERS; n++) log.change(creationOf({ ...SHOP, name: `u${n}` }));
    expect(log.change(creationOf(SHOP))).toEqual(denied('tooManyUsers'));
  });

  it('is never written to a log that an older node may read', () => {
    expect(levelOf({ kind: 'access', change: creationOf(SHOP) })).toBe(REDIS_LEVEL);
    expect(levelOf({ kind: 'access', change: { kind: 'revoke', name: 'shop' } })).toBe(3);
  });
});

describe('a second password (N33)', () => {
  const second = {
    kind: 'secondPassword',
    name: 'shop',
    passwordHash: 'ef'.repeat(32),
    salt: undefined,
    nowMs: 6,
  } as const;

  function rotating(user: UserOffer = SHOP): AccessLog {
    const log = new AccessLog();
    log.change({ ...creationOf(user), kind: 'chosenPassword', salt: 'cd'.repeat(16) });
    log.change(second);
    return log;
  }

  it('has the rights of the first, but not its salt', () => {
    const user = { ...SHOP, isFlushDenied: true };
    expect(rotating(user).state.users![1]).toMatchObject({ ...user, salt: undefined });
  });

  it('needs a user that has exactly one', () => {
    expect(new AccessLog().change(second)).toEqual(denied('unknownUser'));
    expect(rotating().change(second)).toEqual(denied('hasTwoPasswords'));
  });

  it.each([
    ['old', 6],
    ['new', 5],
  ] as const)('leaves one password however often the %s one is revoked', (which, sinceMs) => {
    const log = rotating();
    const change = { kind: 'revokePassword', name: 'shop', which } as const;
    log.change(change);
    expect(log.change(change)).toEqual(denied('hasOnePassword'));
    expect(log.state.users).toMatchObject([{ sinceMs }]);
  });

  it('ends with its user', () => {
    const log = rotating();
    log.change({ kind: 'revoke', name: 'shop' });
    expect(log.state.users).toBeUndefined();
  });

  it('needs level 6, in the log and in a restored state', () => {
    expect(levelOf({ kind: 'access', change: second })).toBe(6);
    expect(levelOfUsers(rotating().state.users!)).toBe(6);
  });
});

it('a chosen password needs level 5, and its salt follows the users in the recorded bytes', () => {
  const salt = 'cd'.repeat(16);
  const chosen = { ...creationOf({ ...SHOP, name: 'b' }), kind: 'chosenPassword', salt } as const;
  expect(levelOf({ kind: 'access', change: chosen })).toBe(LARGE_DATA_LEVEL);
  const log = new AccessLog();
  log.change(creationOf(SHOP));
  log.change(chosen);
  const writer = new ByteWriter(new Uint8Array(256));
  accessStateField.write(writer, log.state);
  const bytes = writer.finish();
  expect(hexOf(bytes)).toMatch(new RegExp(`(ab){32}0001${salt}$`));
  expect(accessStateField.read(new ByteReader(bytes))).toEqual(log.state);
});

it('the recorded log and snapshot with users keep their meaning', () => {
  const text = readFileSync(new URL('../../../fixtures/users-4.txt', import.meta.url), 'utf8');
  const [fromLog, fromSnapshot] = [new KvStateMachine(), new KvStateMachine()];
  const rows = text
    .trim()
    .split('\n')
    .map((line) => line.split(' '));
  for (const [kind, hex = ''] of rows) {
    if (kind === 'entry') {
      const entry = decodeCommand(bytesOfHex(hex));
      if (entry.ok) fromLog.apply(fromLog.appliedIdx, entry.value);
    } else if (kind === 'chunk') {
      const chunk = decodeChunk(bytesOfHex(hex));
      if (chunk.ok && chunk.value.kind !== 'end') fromSnapshot.load(chunk.value);
    }
  }
  fromSnapshot.endLoading(fromLog.appliedIdx);
  for (const machine of [fromLog, fromSnapshot]) {
    expect(['digest', machine.digest()]).toEqual(rows.at(-1));
    expect(machine.access.users).toMatchObject([
      { ...SHOP, passwordHash: 'ab'.repeat(32) },
      { name: 'all', role: 'reader', db: undefined },
    ]);
  }
});

describe('a gateway', () => {
  it.each<[Omit<ClientOffer, 'name'>, object | undefined]>([
    [
      { role: 'admin', prefix: '' },
      { mayWrite: true, prefixes: ['shop:'], db: 3 },
    ],
    [
      { role: 'reader', prefix: 's' },
      { mayWrite: false, prefixes: ['shop:'], db: 3 },
    ],
    [
      { role: 'writer', prefix: 'shop:eu:' },
      { mayWrite: true, prefixes: ['shop:eu:'], db: 3 },
    ],
    [
      { role: 'writer', prefix: 'bank:', prefixes: ['bank:', 'shop:eu:', 'shop:us:'] },
      { mayWrite: true, prefixes: ['shop:eu:', 'shop:us:'], db: 3 },
    ],
    [{ role: 'writer', prefix: 'bank:' }, undefined],
  ])('with the credential %j gains nothing by naming a user', (offer, rights) => {
    const log = new AccessLog();
    log.change(creationOf(SHOP));
    log.redeem(log.invite({ ...offer, name: 'gateway' }));
    const stateMachine = log.machine;
    const options = {
      stateMachine,
      authorizer: new Authorizer(stateMachine, 0),
      clock: { nowMs: () => 0 },
    };
    const runner = new BatchRunner(options as unknown as BatchRunnerOptions);
    const [gateway, user] = [log.state.grants[0]!.serial, log.state.users![0]!.serial];
    expect(runner.rightsOf(gateway, user)).toEqual(rights && { ...rights, userName: 'shop' });
    expect(runner.rightsOf(gateway, gateway)).toBeUndefined();
    log.change({ kind: 'revoke', name: 'gateway' });
    expect(runner.rightsOf(gateway, user)).toBeUndefined();
  });

  it('shares no rights with a user of another database', () => {
    expect(commonRights({ ...ALL_RIGHTS, db: 0 }, { ...ALL_RIGHTS, db: 1 })).toBeUndefined();
  });

  it.each([{ mayWrite: false }, { prefixes: ['shop:'] }])(
    'with %j cannot become the master',
    (less) => {
      const redis = new LocalRedis();
      redis.rights = { ...ALL_RIGHTS, ...less };
      expect(redis.run('omnikv.announce', 'network:mymaster', 'a:1', '5000')).toMatch(/^-NOPERM/);
    },
  );
});
