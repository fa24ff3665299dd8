/** Finds the person behind a command that runs as a shared user, such as root or omnikv. */

import { readFileSync } from 'node:fs';

import { LOGIN_UID_FILE } from './linux/process-facts.ts';
import { systemKind } from './system.ts';

/** The login uid of a process that belongs to no session, such as a service. */
const NO_LOGIN = '4294967295';

/**
 * Returns the user who ran sudo or doas. `sudo su -` and a second sudo erase that name, so Linux's
 * login uid comes next, which the kernel keeps for the whole session.
 */
export function loginName(
  environment: Readonly<Record<string, string | undefined>> = process.env,
  read: (path: string) => string = systemKind() === 'linux' ? readIfPossible : () => '',
): string | undefined {
  const caller = [environment.SUDO_USER, environment.DOAS_USER].find(Boolean);
  if (caller !== undefined && caller !== 'root') return caller;
  const uid = read(LOGIN_UID_FILE).trim();
  if (uid === '' || uid === NO_LOGIN) return caller;
  const users = read('/etc/passwd')
    .split('\n')
    .map((line) => line.split(':'));
  // A user from a directory service, such as LDAP, is not in the file.
  return users.find((fields) => fields[2] === uid)?.[0] ?? `uid ${uid}`;
}

function readIfPossible(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
