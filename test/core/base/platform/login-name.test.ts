import { expect, it } from 'vitest';

import { loginName } from '../../../../src/core/base/platform/login-name.ts';

const USERS = 'root:x:0:0::/root:/bin/sh\nbob:x:1002:1002::/home/bob:/bin/sh\n';

it.each([
  ['sudo', { SUDO_USER: 'alice' }, '1002', 'alice'],
  ['doas', { SUDO_USER: '', DOAS_USER: 'alice' }, '', 'alice'],
  ['sudo su -, which clears the environment', {}, '1002', 'bob'],
  ['a second sudo', { SUDO_USER: 'root' }, '1002', 'bob'],
  ['a user of a directory service', {}, '70001', 'uid 70001'],
  ['a service', {}, '4294967295', undefined],
  ['a system without login uids', {}, '', undefined],
])('finds the login behind %s', (_, environment, uid, expected) => {
  const read = (path: string) => (path === '/etc/passwd' ? USERS : uid);
  expect(loginName(environment, read)).toBe(expected);
});
