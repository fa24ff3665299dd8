/** The table of hidden commands agrees with the leader, and tells an older leader from a rejection. */

import { expect, it } from 'vitest';

import {
  lastAnswerOf,
  RejectionError,
} from '../../../../src/features/redis/engine/batch/answers.ts';
import { HIDDEN } from '../../../../src/features/redis/engine/batch/hidden-commands.ts';
import { findCommand } from '../../../../src/features/redis/engine/commands/table.ts';
import { unknownCommand } from '../../../../src/features/redis/engine/model/signature.ts';
import { LocalRedis } from './local-redis.ts';

function answer(reply: string) {
  return lastAnswerOf({ kind: 'reply', reply });
}

it('the leader implements every row, and hides it from clients', () => {
  const missing = Object.values(HIDDEN).filter(
    ({ name }) => findCommand(name)?.isInternal !== true,
  );
  expect(missing).toEqual([]);
});

it('decodes what the leader replies', () => {
  const redis = new LocalRedis();
  redis.run('RPUSH', 'jobs', 'a', 'b');
  const measured = answer(redis.run(...HIDDEN.measureKeys.encode(['jobs', 'none'])));
  expect(HIDDEN.measureKeys.decode(measured)).toMatchObject([{ type: 'list', length: 2 }, null]);
});

it('takes a command that the leader lacks for a pending upgrade', () => {
  const unknown = answer(`-ERR ${unknownCommand(HIDDEN.measureKeys.encode(['a']))}\r\n`);
  expect(() => HIDDEN.measureKeys.decode(unknown)).toThrow(
    expect.objectContaining({
      code: 'OMNIKV_UPGRADE_PENDING',
    }),
  );
});

it('does not take another error for an older leader', () => {
  const rejected = answer('-ERR syntax error\r\n');
  expect(() => HIDDEN.setSetting.decode(rejected)).toThrow(RejectionError);
  expect(HIDDEN.setSetting.tryDecode(rejected)).toBeUndefined();
});

it('reads the null of RESP3, and rejects a reply of another shape', () => {
  expect(HIDDEN.logSlow.decode(answer('_\r\n'))).toBeNull();
  expect(() => HIDDEN.usage.decode(answer('*1\r\n:5\r\n'))).toThrow(/malformed/);
});
