/** The programs of each release still compile and run, and its data still opens. */

import { execFile } from 'node:child_process';
import {
  chmodSync,
  cpSync,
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
import { TempCluster } from '../support/temp-cluster.js';
import { forwardingTo, serveCommands } from './command-server.js';
import { PACKAGE, releaseFile, RELEASES } from './package-under-test.js';

/** The shared CLI process runs only this checkout. */
const isForwarded = process.env.OMNIKV_PACKAGE === undefined;

/** Git keeps neither modes nor empty directories. */
function restoreAttributes(directory: string): void {
  chmodSync(directory, 0o700);
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) restoreAttributes(path);
    else if (entry.isFile()) chmodSync(path, 0o600);
    if (entry.name === 'IDENTITY') mkdirSync(join(directory, 'snap'), { recursive: true });
  }
}

describe.each(RELEASES)('release %s', (release) => {
  const cluster = new TempCluster('cluster');
  const project = join(cluster.root, 'project');
  const socket = join(cluster.root, 'commands.sock');
  const env = {
    ...process.env,
    OMNIKV_DIR: cluster.directory,
    OMNIKV_TEST_CLOCK: join(import.meta.dirname, 'shifted-clock.cjs'),
    ...(isForwarded ? forwardingTo(socket) : { OMNIKV_BIN: join(PACKAGE, 'bin/run.js') }),
  };
  const run = async (program: string) =>
    (await promisify(execFile)(process.execPath, [program], { cwd: project, env })).stdout;

  beforeAll(() => {
    cpSync(releaseFile(release, ''), project, { recursive: true });
    mkdirSync(join(project, 'node_modules'));
    symlinkSync(PACKAGE, join(project, 'node_modules/omnikv'));
    cpSync(join(project, 'cluster'), cluster.directory, { recursive: true });
    restoreAttributes(cluster.root);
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

  it('its program for the library runs, and reads the directories that the release wrote', async () => {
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
        // A release noted that its own cluster had nothing to finish, but a later one raises the level.
        .filter((fact) => !(command.includes('upgrade finish') && fact.startsWith('.notes')))
        // In every release, a node that has just applied a write may report no digest.
        .filter(
          (fact) =>
            fact !== '.nodes[].digest: string' ||
            answers[command]?.some((other) => other.startsWith('.nodes[].digest')) !== true,
        )
        .map((fact) => `${command}: ${fact}`),
    );
    expect(missing).toEqual([]);
  }, 600_000);
});
