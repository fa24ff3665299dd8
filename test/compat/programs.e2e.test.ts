/** The programs of each release still compile and run, and its data still opens. */

import { execFile } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import ts from 'typescript';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { IS_WHOLE_SWEEP } from '../support/sweep.js';
import { TempCluster } from '../support/temp-cluster.js';
import { forwardingTo, serveCommands } from './command-server.js';
import { PACKAGE, releaseFile, RELEASES } from './package-under-test.js';

/** The shared CLI process runs only this checkout, and `npm run test:long` does not use it here. */
const isForwarded = !IS_WHOLE_SWEEP && process.env.OMNIKV_PACKAGE === undefined;

describe.each(RELEASES)('release %s', (release) => {
  const cluster = new TempCluster('cluster');
  const project = join(cluster.root, 'project');
  const socket = join(cluster.root, 'commands.sock');
  const env = {
    ...process.env,
    OMNIKV_DIR: cluster.directory,
    ...(isForwarded ? forwardingTo(socket) : { OMNIKV_BIN: join(PACKAGE, 'bin/run.js') }),
  };
  const run = async (program: string) =>
    (await promisify(execFile)(process.execPath, [program], { cwd: project, env })).stdout;

  beforeAll(() => {
    cpSync(releaseFile(release, ''), project, { recursive: true });
    mkdirSync(join(project, 'node_modules'));
    symlinkSync(PACKAGE, join(project, 'node_modules/omnikv'));
    cpSync(join(project, 'cluster'), cluster.directory, { recursive: true });
    // Git keeps neither modes nor empty directories.
    for (const data of [
      ...readdirSync(cluster.path('data')).map((name) => cluster.path('data', name)),
      join(project, 'log'),
    ]) {
      if (!existsSync(join(data, 'IDENTITY'))) continue;
      chmodSync(data, 0o700);
      mkdirSync(join(data, 'snap'), { recursive: true });
    }
  });
  beforeAll(async () => {
    const server = await serveCommands(socket);
    return () => void server.close();
  });
  afterAll(() => cluster.dispose());

  it('its typed program compiles', () => {
    const program = ts.createProgram([join(project, 'types.mts')], {
      strict: true,
      skipLibCheck: true,
      target: ts.ScriptTarget.ES2023,
      module: ts.ModuleKind.NodeNext,
      lib: ['lib.es2023.d.ts'],
      types: ['node'],
    });
    const errors = ts.getPreEmitDiagnostics(program);
    expect(
      errors.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, '\n')),
    ).toEqual([]);
  });

  it('its program for the log library runs, and reads the log that the release wrote', async () => {
    expect(await run('library.mjs')).toBe('ok\n');
  });

  it('its cluster opens, and its client program and commands give the same answers', async () => {
    const answers = JSON.parse(await run('cluster.mjs')) as Record<string, string[]>;
    const path = releaseFile(release, 'answers.json');
    if (process.env.OMNIKV_RECORD !== undefined && process.env.OMNIKV_RELEASE === release) {
      const lines = Object.entries(answers).map(
        ([command, facts]) => `${JSON.stringify(command)}: ${JSON.stringify(facts)}`,
      );
      writeFileSync(path, `{\n${lines.join(',\n')}\n}\n`);
    }
    const recorded = JSON.parse(readFileSync(path, 'utf8')) as typeof answers;
    const missing = Object.entries(recorded).flatMap(([command, facts]) =>
      facts
        .filter((fact) => answers[command]?.includes(fact) !== true)
        .map((fact) => `${command}: ${fact}`),
    );
    expect(missing).toEqual([]);
  }, 600_000);
});
