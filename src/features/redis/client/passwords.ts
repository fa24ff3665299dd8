/** Creates Redis users, and gives a user a second password. The requests need the admin role. */

import { createHash } from 'node:crypto';

import { changeAccess } from '../../../core/admin/members/node-ids.ts';
import { recordsOf } from '../../hosts/admin/access.ts';
import { hexOf } from '../../../core/base/bytes.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { MAX_PASSWORD_BYTES, MIN_CHOSEN_PASSWORD_LENGTH } from '../../../core/base/limits.ts';
import { nodeRandom } from '../../../core/base/platform/node/node-random.ts';
import { nowMs, sleep } from '../../../core/base/platform/node/real-time.ts';
import { scrypt } from './scrypt.ts';
import type { Client } from '../../../core/client/index.ts';
import {
  checkUser,
  SALT_BYTES,
  type User,
  type UserOffer,
} from '../../../core/store/kv/model/access.ts';
import { denialError } from '../../../core/store/kv/model/denials.ts';
import { lastAnswerOf } from '../engine/batch/answers.ts';
import { encodeBatch, ownUnit } from '../engine/batch/batch.ts';
import { HIDDEN } from '../engine/batch/hidden-commands.ts';
import { decodeResults } from '../engine/batch/results.ts';
import { readWhole } from './large-batches.ts';

const PASSWORD_BYTES = 24;
const LOGIN_POLL_MS = 20;

interface NewPassword {
  /** A random password, which needs no escapes in a URL. Undefined if the password was chosen. */
  readonly random: string | undefined;
  readonly passwordHash: string;
  readonly salt: string | undefined;
}

/** Returns a random password unless one is `chosen`. The cluster gets only a hash. */
export async function createUser(
  client: Client,
  user: UserOffer,
  chosen?: string,
): Promise<string | undefined> {
  const violation = checkUser(user);
  if (violation !== undefined) throw new OmnikvError(violation.code, violation.message);
  const { random, passwordHash, salt } = await newPassword(chosen);
  const change = { kind: 'password', user, passwordHash, nowMs: Date.now() } as const;
  await changeAccess(
    client,
    salt === undefined ? change : { ...change, kind: 'chosenPassword', salt },
  );
  return random;
}

/** Like `createUser`, for an existing user whose first password stays valid. */
export async function addSecondPassword(
  client: Client,
  name: string,
  { chosen, timeoutMs }: { readonly chosen: string | undefined; readonly timeoutMs: number },
): Promise<{ readonly user: User; readonly password: string | undefined }> {
  const [user, second] = await recordsOf(client, name);
  if (second !== undefined) throw denialError('hasTwoPasswords');
  const { random, ...hashed } = await newPassword(chosen);
  // Each chosen password has its own salt, so the log cannot tell that two are equal.
  if (chosen !== undefined && (await logsIn(client, user!, sha256Of(chosen), timeoutMs))) {
    const message = `this is the current password of ${name}, which would then survive its revocation`;
    throw new OmnikvError('OMNIKV_ACCESS_UNCHANGED', message, {
      suggestions: [
        'Put the new password into the file, or omit --password-file to get a random one.',
      ],
    });
  }
  await changeAccess(client, { kind: 'secondPassword', name, ...hashed, nowMs: Date.now() });
  return { user: user!, password: random };
}

/** Asks the leader as a gateway does. The leader has no result until it has hashed the password. */
async function logsIn(
  client: Client,
  user: User,
  digest: string,
  timeoutMs: number,
): Promise<boolean> {
  const batch = encodeBatch([ownUnit([HIDDEN.logIn.encode([user.name, digest])])]);
  const deadlineMs = nowMs() + timeoutMs;
  do {
    const [result] = decodeResults(await readWhole(client, batch, {})).results;
    if (result?.kind === 'reply') return HIDDEN.logIn.decode(lastAnswerOf(result)) !== null;
    await sleep(LOGIN_POLL_MS);
  } while (nowMs() < deadlineMs);
  throw new OmnikvError('OMNIKV_TIMEOUT', 'the leader has not compared the two passwords in time');
}

/** A chosen password may be in a dictionary, so the cluster gets a hash that is slow to test (N31). */
async function newPassword(password: string | undefined): Promise<NewPassword> {
  if (password === undefined) {
    const random = hexOf(nodeRandom.bytes(PASSWORD_BYTES));
    return { random, passwordHash: sha256Of(random), salt: undefined };
  }
  const isLongEnough = Array.from(password).length >= MIN_CHOSEN_PASSWORD_LENGTH;
  if (
    !isLongEnough ||
    /[\r\n]/.test(password) ||
    Buffer.byteLength(password) > MAX_PASSWORD_BYTES
  ) {
    const message = `a password is one line of at least ${MIN_CHOSEN_PASSWORD_LENGTH} characters and at most ${MAX_PASSWORD_BYTES} bytes`;
    throw new OmnikvError('OMNIKV_USAGE', message, {
      suggestions: ['Omit --password-file to get a random password.'],
    });
  }
  const salt = hexOf(nodeRandom.bytes(SALT_BYTES));
  return { random: undefined, passwordHash: await scrypt(sha256Of(password), salt), salt };
}

function sha256Of(password: string): string {
  return createHash('sha256').update(password).digest('hex');
}
