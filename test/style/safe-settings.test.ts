/** A program that a user may copy has the safe settings of its Redis client. test/redis-clients runs them. */

import { expect, it } from 'vitest';

import { codeBlocks } from '../support/console-examples.ts';
import { readRoot, sourceFiles } from './sources.ts';

const PAGES = ['README.md', ...sourceFiles(['docs'], ['.md']).map(({ path }) => path)];
const PROGRAMS = [
  ...PAGES.flatMap((path) => codeBlocks(path, 'js|ts|python|text').map((text) => ({ path, text }))),
  ...sourceFiles(['examples'], ['.mjs', '.ts', '.py']),
];

// A timeout is optional beside a gateway, so only the settings that every connection needs are checked.
it.each([
  ['ioredis', /new (?:Redis|Queue|Worker)\(/, /autoResendUnfulfilledCommands: false/],
  ['node-redis', /createClient\(/, /\.on\('error'/],
  ['redis-py', /redis\.(?:Redis|from_url)\(/, /retry=Retry\(NoBackoff\(\), 0\)/],
  ['Celery', /Celery\(/, /task_publish_retry ?= ?False/],
])('every example with %s has its safe settings', (_client, connection, setting) => {
  const programs = PROGRAMS.filter(({ text }) => connection.test(text));
  expect(programs).not.toEqual([]);
  expect(programs.filter(({ text }) => !setting.test(text))).toEqual([]);
});

it('the settings for Celery have no timeout at which a worker would drop a fetched task', () => {
  expect(readRoot('examples/celery/invoices.py')).not.toContain('"socket_timeout"');
  const timeouts = PROGRAMS.find(({ text }) => text.includes('timeouts = {'))!;
  expect(timeouts.text).not.toContain('"socket_timeout"');
});
