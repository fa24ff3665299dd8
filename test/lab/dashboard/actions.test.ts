/** The actions that the dashboard's page can run, and how they are reported. */

import { describe, expect, it } from 'vitest';
import { ActionRunner, type CommandResult } from '../../../src/lab/dashboard/actions.ts';

const DONE: CommandResult = { status: 0, stdout: '', stderr: '' };

function runnerThat(end: Partial<CommandResult> = {}) {
  const run: (readonly string[])[] = [];
  const runner = new ActionRunner({
    run: async (words) => {
      run.push(words);
      return await Promise.resolve({ ...DONE, ...end });
    },
    nowMs: () => 5,
  });
  return { runner, run };
}

describe('an action', () => {
  it('is shown as the equivalent command line', async () => {
    const { runner, run } = runnerThat({ stdout: 'node 2 > node 1: cut\n' });
    const action = await runner.do(['cut', '2>1']);
    expect(run).toEqual([['cut', '2>1']]);
    expect(action).toEqual({
      id: 1,
      atMs: 5,
      words: ['cut', '2>1'],
      command: "omnikv cut '2>1'",
      state: 'done',
      answer: 'node 2 > node 1: cut',
    });
    expect(runner.last).toEqual([action]);
  });

  it('that failed says what happened and what to do, in one line', async () => {
    const stderr =
      'killing node 9 …\nOMNIKV_UNKNOWN_NODE there is no node 9\n  try: omnikv status\n  try: more\n';
    const { runner } = runnerThat({ status: 64, stderr });
    expect(await runner.do(['crash', '9'])).toMatchObject({
      state: 'failed',
      answer: 'there is no node 9; try: omnikv status',
    });
    const killed = runnerThat({ status: undefined });
    expect(await killed.runner.do(['heal'])).toMatchObject({ answer: 'the command was killed' });
  });

  it.each([
    ['text', 'a\n\nb\r\n', 'a\n\nb\r\n'],
    ['text', `a${'😀'.repeat(600)}`, `a${'😀'.repeat(499)}…`],
    ['u64', '7', '7'],
    ['bytes', '/wo=', '0xff0a'],
  ])('that gets a %s value answers with exactly that value', async (kind, value, answer) => {
    const { runner, run } = runnerThat({
      stdout: JSON.stringify({ ok: true, value: { kind, value } }),
    });
    const action = await runner.do(['get', '--', '-a']);
    expect(action).toMatchObject({ command: 'omnikv get -- -a', state: 'done', answer });
    expect(run).toEqual([['get', '--json', '--', '-a']]);
  });

  it('that gets no value says why', async () => {
    const error = { message: '"a" has no value', suggestions: ['omnikv put a 5', 'omnikv scan'] };
    const { runner } = runnerThat({ status: 1, stdout: JSON.stringify({ ok: false, error }) });
    const answer = '"a" has no value; omnikv put a 5';
    expect(await runner.do(['get', 'a'])).toMatchObject({ state: 'failed', answer });
    const killed = runnerThat({ status: undefined, stdout: '{"ok' });
    expect(await killed.runner.do(['get', 'a'])).toMatchObject({
      answer: 'the command was killed',
    });
  });

  it('is shown while it runs, and the last fifty are remembered', async () => {
    let end = (_: CommandResult): void => undefined;
    const runner = new ActionRunner({
      run: async () => await new Promise((resolve) => (end = resolve)),
      nowMs: () => 5,
    });
    for (let count = 1; count <= 51; count++) {
      const done = runner.do(['heal']);
      expect(runner.last.at(-1)).toMatchObject({ id: count, state: 'running' });
      end(DONE);
      await done;
    }
    expect(runner.last.map(({ id }) => id)).toEqual(Array.from({ length: 50 }, (_, at) => at + 2));
  });

  it('is not started while eight others run', async () => {
    const runner = new ActionRunner({
      run: async () => await new Promise(() => undefined),
      nowMs: () => 5,
    });
    for (let count = 1; count <= 8; count++) void runner.do(['heal']);
    await expect(runner.do(['heal'])).rejects.toMatchObject({ code: 'OMNIKV_OVERLOADED' });
  });

  const allowed = [
    'crash leader',
    'recover',
    'pause 2',
    'resume',
    'cut 1-3 2-3 --for 5s',
    'cut 2-others',
    'heal 1-3',
    'scenario quorum-loss',
    'link 1-2 --delay=50ms --drop 5%',
    'leader move 2',
    'put key 5 --node 2',
    'put --node 2 -- --key --dir',
    'get key --node 2 --consistency local',
  ];
  it.each(allowed)('may be omnikv %s', async (line) => {
    const { runner, run } = runnerThat();
    await runner.do(line.split(' '));
    expect(run).toEqual([line.replace(/^get/, 'get --json').split(' ')]);
  });

  const refused = [
    '',
    'destroy --yes',
    'stop',
    'leader',
    'leader constructor',
    'constructor',
    'backup /tmp/file',
    'crash 2 --dir /elsewhere',
    'crash 2 --dir=/elsewhere',
    '--dir /elsewhere crash 2',
    'put key --file /etc/passwd',
    'put key --file=/etc/passwd',
    'put key -',
    'get key -h',
    'get key\0',
  ];
  it.each(refused)('is never omnikv %j', async (line) => {
    const { runner, run } = runnerThat();
    const words = line === '' ? [] : line.split(' ');
    await expect(runner.do(words)).rejects.toMatchObject({ code: 'OMNIKV_USAGE' });
    expect(run).toEqual([]);
    expect(runner.last).toEqual([]);
  });
});
