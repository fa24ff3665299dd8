/** Programs that follow the manual of the supported release still compile, run and get its answers. */

import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import ts from 'typescript';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freePorts } from '../../bench/ports.ts';
import { SUPPORTED_COMMIT } from '../support/released-build.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { forwardingTo, serveCommands } from './command-server.ts';
import { IS_OWN_PACKAGE, IS_RECORDING, PACKAGE, releaseFile } from './package-under-test.ts';

const cluster = new TempCluster('cluster');
const project = join(cluster.root, 'project');
const socket = join(cluster.root, 'commands.sock');

async function run(program: string): Promise<string> {
  const env = {
    ...process.env,
    OMNIKV_DIR: cluster.directory,
    OMNIKV_TEST_PORTS: (await freePorts(3)).join(),
    // The shared CLI process runs only this checkout.
    ...(IS_OWN_PACKAGE ? forwardingTo(socket) : { OMNIKV_BIN: join(PACKAGE, 'bin/run.js') }),
  };
  return (await promisify(execFile)(process.execPath, [program], { cwd: project, env })).stdout;
}

beforeAll(async () => {
  cpSync(releaseFile(SUPPORTED_COMMIT, 'programs'), project, { recursive: true });
  mkdirSync(join(project, 'node_modules'));
  symlinkSync(PACKAGE, join(project, 'node_modules/omnikv'));
  const server = await serveCommands(socket);
  return () => void server.close();
});
afterAll(() => cluster.dispose());

it('the typed program compiles', () => {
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

it('the program for the library runs', async () => {
  expect(await run('library.mjs')).toBe('ok\n');
});

it('the commands, the client and the gateway give the same answers', async () => {
  const answers = JSON.parse(await run('cluster.mjs')) as Record<string, string[]>;
  const path = releaseFile(SUPPORTED_COMMIT, 'programs/answers.json');
  if (IS_RECORDING && !IS_OWN_PACKAGE) {
    const lines = Object.entries(answers).map(
      ([command, facts]) => `${JSON.stringify(command)}: ${JSON.stringify(facts)}`,
    );
    writeFileSync(path, `{\n${lines.join(',\n')}\n}\n`);
  }
  const recorded = JSON.parse(readFileSync(path, 'utf8')) as typeof answers;
  const missing = Object.entries(recorded).flatMap(([command, facts]) =>
    facts
      .filter((fact) => answers[command]?.includes(fact) !== true)
      // A node that has just applied a write may report no digest.
      .filter(
        (fact) =>
          fact !== '.nodes[].digest: string' ||
          answers[command]?.some((other) => other.startsWith('.nodes[].digest')) !== true,
      )
      // This note appears only if the node stopped before it had stored its last decided index.
      .filter((fact) => fact !== '.notes' || !command.endsWith(' entries 1'))
      .map((fact) => `${command}: ${fact}`),
  );
  expect(missing).toEqual([]);
}, 600_000);
