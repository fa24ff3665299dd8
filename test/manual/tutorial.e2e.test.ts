/** The tutorial's page and its example, in a project that has installed the packed package. */

import { fork } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { ROOT } from '../style/sources.ts';
import { codeBlocks } from '../support/console-examples.ts';
import { installInProject, packCopy, runAsUser } from '../support/installed-omnikv.ts';
import { sweep } from '../support/sweep.ts';
import { until } from '../support/until.ts';

const PAGE = 'docs/start/tutorial.md';
const PIDS = [1, 2, 3];
const project = fs.mkdtempSync(join(tmpdir(), 'omnikv-tutorial-test-'));
const blocks = codeBlocks(PAGE, 'ts');
/** The program after each of its blocks. Before the last one, a reader ends the loop with Ctrl-C. */
const steps = blocks.map((_, at) => {
  const program = blocks.slice(0, at + 1).join('\n');
  const isEndless = program.includes('const loop') && at < blocks.length - 1;
  return isEndless ? `${program}\nclearInterval(loop);` : program;
});
const built = (name: string) => join(project, 'build/key-value', name);
const runNode = (...args: string[]) => runAsUser(process.execPath, args, project);

beforeAll(async () => {
  await installInProject(await packCopy(join(project, 'copy')), project);
  const example = join(project, 'examples/key-value');
  fs.cpSync(join(project, 'node_modules/omnikv/examples/key-value'), example, { recursive: true });
  fs.symlinkSync(join(ROOT, 'node_modules/@types'), join(project, 'node_modules/@types'));
  fs.writeFileSync(join(project, 'package.json'), '{ "type": "module" }');
  for (const [at, program] of steps.entries())
    fs.writeFileSync(join(example, `store${at}.mts`), program);
  await runNode(join(ROOT, 'node_modules/typescript-native/bin/tsc'), '-p', example);
}, 600_000);
afterAll(() => fs.rmSync(project, { recursive: true, force: true }));

it('the help names OmniPaxos and the installed tutorial', async () => {
  const help = await runNode('node_modules/omnikv/bin/run.js', '--help');
  expect(help).toContain('OmniPaxos');
  expect(help).toContain(`Tutorial: ${join(project, 'node_modules/omnikv', PAGE)}`);
});

it("after each step, the page's program prints what its comments say and exits, and does not block init", async () => {
  fs.mkdirSync(join(project, 'store'));
  fs.writeFileSync(join(project, 'store/node2.toml'), codeBlocks(PAGE, 'toml').join(''));
  for (const [at, program] of steps.entries()) {
    const comments = [...program.matchAll(/console\.log\(.*\/\/ (.*)$/gm)].map(([, line]) => line);
    expect(await runNode(`examples/key-value/store${at}.mts`)).toBe(comments.join('\n'));
  }
  expect(fs.readFileSync(join(project, 'store/logs/node2.log'), 'utf8')).toContain('"recovering"');
  await runNode('node_modules/omnikv/bin/run.js', 'init', '--nodes', '3');
});

it('the example prints what the page shows, whichever server leads', async () => {
  const linesOf = (text: string) =>
    text
      .trim()
      .replaceAll(/server \d /g, '')
      .split('\n');
  const [command, ...shown] = linesOf(codeBlocks(PAGE, 'text')[0]!);
  expect(linesOf(await runNode(command!.replace('$ node ', '')))).toEqual(shown);
});

/** Writes until ten more keys are decided, and kills all servers. Returns their largest store. */
async function writeAndKill(cwd: string, round: number, mode: string): Promise<string[]> {
  interface Output {
    message?: { to: number };
    report?: { store: Map<string, bigint> };
  }
  const children = PIDS.map((pid) =>
    fork(built('server.js'), [String(pid), mode], { cwd, serialization: 'advanced' }),
  );
  const exits = children.map((child) => once(child, 'exit'));
  const started = new Set();
  let keys: string[] = [];
  let count = 0;
  for (const child of children) {
    child.on('message', ({ message, report }: Output) => {
      if (message) children[message.to - 1]!.send({ message }, () => undefined);
      if (!report) return;
      started.add(child);
      if (report.store.size > keys.length) keys = [...report.store.keys()];
    });
  }
  try {
    await until(() => started.size === PIDS.length, 'the servers to start');
    const putAndCount = () => {
      const put = { key: `${round}/${count}`, value: 1n };
      children[count++ % PIDS.length]!.send({ put }, () => undefined);
      return keys.filter((key) => key.startsWith(`${round}/`)).length;
    };
    await until(() => putAndCount() >= 10, 'decided keys');
  } finally {
    for (const child of children) child.kill('SIGKILL');
    await Promise.all(exits);
  }
  return keys;
}

// Starting the servers takes most of the time. Each round has its own deadline for a stall.
it('the loop without a flush loses no decided entry when all servers are killed', async () => {
  const cwd = join(project, 'kills');
  fs.mkdirSync(join(cwd, 'config'), { recursive: true });
  for (const pid of PIDS) {
    const peers = PIDS.filter((peer) => peer !== pid).join();
    const toml = `configuration_id = 1\npid = ${pid}\npeers = [${peers}]\n`;
    fs.writeFileSync(join(cwd, `config/node${pid}.toml`), toml);
  }
  let decided = await writeAndKill(cwd, 0, 'create');
  for (let round = 1; round <= sweep({ part: 4, whole: 40 }); round++) {
    const keys = await writeAndKill(cwd, round, 'recover');
    expect(keys.slice(0, decided.length)).toEqual(decided);
    decided = keys;
  }

  // The control: the same comparison notices servers that have lost their logs.
  fs.rmSync(join(cwd, 'data'), { recursive: true });
  expect((await writeAndKill(cwd, -1, 'create')).slice(0, decided.length)).not.toEqual(decided);
}, 1_200_000);
