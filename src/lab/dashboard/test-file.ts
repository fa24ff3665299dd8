/**
 * "Save as test": generates a Vitest file that replays the dashboard's actions, with their original
 * timing, against a new cluster from `omnikv/testing` under a write load.
 *
 * An action without a `TestCluster` method runs as a CLI command. Actions that failed or are still
 * running are omitted.
 */

import { parseU64 } from '../../core/client/index.ts';
import type { ActionRecord } from './api-types.ts';

export const TEST_FILE_NAME = 'omnikv.test.ts';

/** Time for the final heal, recovery and verification on a slow machine. */
const RECOVERY_TIMEOUT_MS = 120_000;

/** `nodeCount` is the size of the cluster that the test starts. */
export function testFileOf(actions: readonly ActionRecord[], nodeCount: number): string {
  const done = actions.filter(({ state }) => state === 'done');
  const firstMs = done[0]?.atMs ?? 0;
  const steps = done.flatMap((action) => [
    '',
    `  await at(${inGroups(action.atMs - firstMs)});`,
    `  ${stepOf(action.words)}`,
  ]);
  const lastMs = (done.at(-1)?.atMs ?? 0) - firstMs;
  const needsCommands = steps.some((line) => line.includes('await omnikv('));
  return `${[
    ...(needsCommands ? ["import { execFile } from 'node:child_process';"] : []),
    "import { setTimeout as sleep } from 'node:timers/promises';",
    ...(needsCommands ? ["import { promisify } from 'node:util';"] : []),
    "import { startCluster } from 'omnikv/testing';",
    "import { onTestFinished, test } from 'vitest';",
    '',
    `test('no write is lost', { timeout: ${inGroups(lastMs + RECOVERY_TIMEOUT_MS)} }, async () => {`,
    `  const cluster = await startCluster({ nodes: ${nodeCount}, record: true });`,
    '  onTestFinished(async () => await cluster.close());',
    '  const kv = await cluster.connect();',
    ...(needsCommands ? COMMANDS : []),
    ...BEGIN,
    ...steps,
    ...END,
  ].join('\n')}\n`;
}

const COMMANDS = [
  '  const env = { ...process.env, OMNIKV_DIR: cluster.dir };',
  '  const omnikv = async (...words: string[]) => {',
  "    await promisify(execFile)('npx', ['--no', '--', 'omnikv', ...words], { env });",
  '  };',
];

const BEGIN = [
  '  const startedMs = Date.now();',
  '  const at = async (ms: number) => await sleep(Math.max(startedMs + ms - Date.now(), 0));',
  '',
  '  // Write continuously. A write may fail during an election, but no acknowledged write may be lost.',
  '  let isOver = false;',
  '  const writes = (async () => {',
  '    while (!isOver) {',
  "      await kv.increment('writes').catch(() => undefined);",
  '      await sleep(20);',
  '    }',
  '  })();',
];

const END = [
  '',
  '  await cluster.heal();',
  '  await cluster.resume();',
  '  await cluster.recover();',
  '  isOver = true;',
  '  await writes;',
  '  await cluster.verify();',
  '});',
];

/** The commands that have a `TestCluster` method with the same name and arguments. */
const METHODS = ['crash', 'recover', 'pause', 'resume', 'cut', 'heal'];

function stepOf(words: readonly string[]): string {
  const [command = '', ...rest] = words;
  const hasFlags = rest.some((word) => word.startsWith('-'));
  if (METHODS.includes(command) && !hasFlags) {
    return `await cluster.${command}(${rest.length === 0 ? '' : quoted(rest.join(' '))});`;
  }
  if (words.join(' ') === 'leader move') return 'await cluster.moveLeader();';
  const diskStep = command === 'disk' ? diskStepOf(rest) : undefined;
  if (diskStep !== undefined) return `await cluster.${diskStep};`;
  const keyStep = command === 'get' || command === 'put' ? keyStepOf(command, rest) : undefined;
  return keyStep ?? `await omnikv(${words.map(quoted).join(', ')});`;
}

/** Returns undefined for a form of the command that the page never sends. */
function diskStepOf([nodes = '', ...flags]: readonly string[]): string | undefined {
  const text = flags.join(' ');
  if (text === '--stall') return `stallDisk(${quoted(nodes)})`;
  if (text === '--heal') return `healDisk(${quoted(nodes)})`;
  const [, delayMs] = /^--delay (\d+)ms$/.exec(text) ?? [];
  return delayMs && `slowDisk(${quoted(nodes)}, { delayMs: ${inGroups(Number(delayMs))} })`;
}

/**
 * Drops the node and `--consistency`: the call is linearizable, so its result does not depend on
 * the node that is asked. Returns undefined for a TTL that is not in whole seconds, which the page
 * never sends.
 */
function keyStepOf(command: 'get' | 'put', words: readonly string[]): string | undefined {
  const dashes = words.indexOf('--');
  const flagged = dashes === -1 ? words : words.slice(0, dashes);
  const isFlag = (word: string | undefined) => word !== undefined && /^--\w/.test(word);
  const takesWord = (word: string | undefined) => isFlag(word) && !/=|^--text$/.test(word!);
  const plain = flagged.filter((word, at) => !isFlag(word) && !takesWord(flagged[at - 1]));
  const [key = '', value = ''] = [...plain, ...(dashes === -1 ? [] : words.slice(dashes + 1))];
  if (command === 'get') return `await kv.get(${quoted(key)});`;
  const isNumber = !flagged.includes('--text') && parseU64(value) !== undefined;
  const call = `await kv.put(${quoted(key)}, ${isNumber ? `${value}n` : quoted(value)}`;
  const at = flagged.findIndex((word) => word.startsWith('--ttl'));
  if (at === -1) return `${call});`;
  const [, seconds] = /^--ttl[= ](\d+)s\b/.exec(flagged.slice(at).join(' ')) ?? [];
  return seconds && `${call}, { ttlMs: ${inGroups(Number(seconds) * 1_000)} });`;
}

function quoted(text: string): string {
  const escaped = JSON.stringify(text).slice(1, -1).replaceAll('\\"', '"');
  return `'${escaped.replaceAll("'", "\\'")}'`;
}

/** Formats 12300 as `12_300`. */
function inGroups(count: number): string {
  return String(count).replaceAll(/\B(?=(\d{3})+$)/g, '_');
}
