import { describe, expect, it } from 'vitest';

import {
  advice,
  again,
  elsewhere,
  renderAll,
  type Advice,
} from '../../src/core/base/advice/index.ts';
import { fixedTime } from '../../src/cli/base/parse-time.ts';
import { typed } from '../support/real-parser.ts';

function after(line: string, next: Advice, isAtTerminal = false): string | undefined {
  const invocation = typed(line.split(' '), isAtTerminal);
  return renderAll([next], { supervisor: 'shell', invocation })[0]?.replace('omnikv ', '');
}

describe('advice to try again', () => {
  it.each([
    [
      'rescue a --from x --from=y --json',
      again({ yes: true }),
      'rescue a --from x --from=y --json --yes',
    ],
    ['rescue --from x', again({}, { add: { from: 'y' } }), 'rescue --from x --from y'],
    ['rescue --from x --from y', again({ from: ['y'] }), 'rescue --from y'],
    ['rescue --from x a --stdin', again({}, { args: ['b'] }), 'rescue b --from x --stdin'],
    ['rescue --stdin -- -a', again({}, { args: [] }), 'rescue --stdin'],
    [
      'undo --at=1 a --db 2',
      again({ at: false, before: 7, db: undefined }),
      'undo a --db 2 --before 7',
    ],
    ['put -- --ttl --yes', again({ ttl: '3s' }), 'put --ttl 3s -- --ttl --yes'],
    ['incr a -5', again({ 'request-id': '-x' }), 'incr a -5 --request-id=-x'],
    ['logs -n 5 2', again({ lines: 9 }), 'logs 2 --lines 9'],
    ['--dir d member abandon 2', again({ yes: true }), 'member abandon 2 --dir d --yes'],
    ['undo --dir d --db 1', elsewhere(again({}, { args: ['a'] })), 'undo a --db 1'],
  ])('changes only what it names: %s', (line, next, expected) => {
    expect(after(line, next)).toBe(expected);
  });

  it.each([
    ['join --redis omnikv://db1/hush', 'join --redis INVITATION'],
    ['join --redis 6379 -- omnikv://db1/hush', 'join --redis 6379 -- INVITATION'],
    ['import redis://ada:hu/s@h@db:6379/1', 'import redis://ada:PASSWORD@db:6379/1'],
    ['import valkeys://:hush@db', 'import valkeys://:PASSWORD@db'],
    ['undo --save=s3://id:hush@bucket', 'undo --save=s3://id:PASSWORD@bucket'],
    ['undo --key-file AGE-SECRET-KEY-1HUSH', 'undo --key-file FILE'],
    ['undo --key-file /dev/fd/63', 'undo --key-file FILE'],
  ])('repeats no secret: %s', (line, expected) => {
    expect(after(line, again())).toBe(expected);
  });

  it.each(['put dsn redis://ada:pw@db', 'undo s3://bucket/a:b@c'])(
    'keeps %s, which only looks like a secret',
    (line) => {
      expect(after(line, again())).toBe(line);
    },
  );

  it('lets a person confirm again if it adds a flag that can lose data', () => {
    const lossy = again({ 'skip-unreadable': true });
    expect(after('rescue --yes', lossy, true)).toBe('rescue --skip-unreadable');
    expect(after('rescue --yes', lossy, false)).toBe('rescue --yes --skip-unreadable');
    expect(after('rescue --yes', again({ stdin: true }), true)).toBe('rescue --yes --stdin');
  });

  it('keeps the moment that a relative time meant, however late it is followed', () => {
    const [, time = ''] = typed(['undo', '--at', '10m ago']).parts[0]!.words;
    expect(time).toMatch(/^\d{4}-.*Z$/);
    expect(fixedTime('10m ago', 660_000)).toBe('1970-01-01T00:01:00.000Z');
    expect(fixedTime('2026-03-01', 660_000)).toBe('2026-03-01');
  });

  it('passes the selection on to another command, but not the confirmation', () => {
    const next = again({ replace: true }, { name: 'import' });
    expect(after('undo a --db 1 --yes', next)).toBe('import a --db 1 --replace');
  });

  it('is omitted if the command lacks a flag that it adds', () => {
    const earlier = advice`Or: ${again({ before: 7 })}`;
    expect(after('restore a', earlier)).toBe('Or: restore a --before 7');
    expect(after('rescue a', earlier)).toBeUndefined();
  });

  it('describes the change to a reader who has typed no command', () => {
    expect(renderAll([again(), again({ before: 7 }), again({ at: false })])).toEqual([
      'the same command again',
      'the same command with --before 7',
      'the same command without --at',
    ]);
  });
});
