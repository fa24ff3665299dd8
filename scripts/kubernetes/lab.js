/** What the drills use of the lab. This runs inside it, where `lab`, `kubectl` and `helm` are on the PATH. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import { execa } from 'execa';

import { inRoot } from '../build/files.js';

/** `next` is the same program in another image, `broken` exits at once, and `missing` does not exist. */
export const [IMAGE, NEXT, BROKEN, MISSING, PREVIOUS] = [
  'current',
  'next',
  'broken',
  'missing',
  'previous',
].map((tag) => `localhost/omnikv:${tag}`);
export const LOAD_IMAGE = 'localhost/load:1';
/** The loads of the guide's first recipe: a gateway beside the application. */
export const RECIPE = ['bullmq:beside', 'celery:beside'];
/** The command that lets the loads of a container or a host release their backlog. */
export const releaseLine = (count) => `sh -c 'echo ${count} >/tmp/job-count'`;

/** The machines have this folder as /shared. */
export const SHARED = `${process.env.LAB_DIR}/state/shared`;
export const API = 'http://127.0.0.1:8001';
export const TIMEOUT_MS = 480_000;
const TYPING_DELAY_MS = 2_000;

export const lab = async (...words) => (await execa('lab', words)).stdout;

/** Runs a line in a machine's shell, and returns its output. */
export async function on(machine, line, options = {}) {
  const words = ['on', machine, 'bash', '-eo', 'pipefail', '-c', line];
  return (await execa('lab', words, { input: '', timeout: TIMEOUT_MS, ...options })).stdout;
}

/**
 * Runs a line at a terminal, types each answer once its prompt has appeared, and returns the output.
 * `prefix` is the command that enters a machine.
 */
export async function converse(line, answers, { prefix = [], ...options } = {}) {
  const [program, ...words] = [...prefix, 'script', '-qec', line, '/dev/null'];
  const child = execa(program, words, { timeout: TIMEOUT_MS, ...options });
  const open = [...answers];
  let output = '';
  child.stdout.on('data', (chunk) => {
    output += chunk;
    const at = open.findIndex(([prompt]) => prompt.test(output));
    if (at === -1) return;
    const [[, answer]] = open.splice(at, 1);
    // A program switches the terminal's mode just after its prompt, which would swallow a Ctrl-D.
    setTimeout(() => child.stdin.write(answer), TYPING_DELAY_MS);
  });
  return stripVTControlCharacters((await child).stdout).replaceAll('\r', '');
}

/** Returns the first truthy result of `check`. A failure of `check` counts as not yet. */
export async function until(what, check, timeoutMs = TIMEOUT_MS) {
  for (const endMs = Date.now() + timeoutMs; ; await sleep(1_000)) {
    let cause;
    try {
      const result = await check();
      if (result) return result;
    } catch (error) {
      cause = error;
    }
    if (Date.now() > endMs) throw new Error(`waited in vain for ${what}`, { cause });
  }
}

/** Waits until `omnikv status` says that the archive has every write from before this call, and returns that time. */
export async function untilSecured(readStatus) {
  const sinceMs = Date.now();
  await until('the archive', async () => {
    const askedMs = Date.now();
    const [, age, unit] = /archive: had every write ([\d.]+) ?(m?s) ago/.exec(await readStatus());
    // The age is rounded.
    return askedMs - (Number(age) + 1) * (unit === 's' ? 1_000 : 1) > sinceMs;
  });
  return sinceMs;
}

/** The lines of the one code block of a page that contains `text`. */
export function linesOfManual(page, text) {
  const blocks = readFileSync(inRoot('docs/operate', page), 'utf8').matchAll(
    /^```.*\n([^]*?)\n```$/gm,
  );
  const found = [...blocks].map(([, block]) => block).filter((block) => block.includes(text));
  assert.equal(found.length, 1, `${page} has ${found.length} blocks with ${text}`);
  return found[0]
    .replaceAll(/\\\n */g, '')
    .split('\n')
    .filter(Boolean);
}

/** Builds the Dockerfiles of the checkout and of the previous release, unchanged. */
export async function buildImages() {
  const build = (root, tag) =>
    on('docker', `cd ${root} && docker build -f deploy/Dockerfile -t ${tag} .`, { timeout: 0 });
  const derive = (tag, line) =>
    on('docker', `docker build -t ${tag} -`, { input: `FROM ${IMAGE}\n${line}\n` });
  // Compose later builds this copy, which stays as it is while the checkout is edited.
  const copy = `rm -rf ${SHARED}/current && mkdir ${SHARED}/current
    git -c 'safe.directory=*' ls-files -z --cached --others --exclude-standard -- . ':!test' |
      tar -c --null --ignore-failed-read --files-from - | tar -C ${SHARED}/current -x`;
  await execa('bash', ['-eo', 'pipefail', '-c', copy], { cwd: inRoot('.') });
  await build('/shared/current', IMAGE);
  await build('/shared/previous', PREVIOUS);
  await derive(NEXT, 'LABEL build=next');
  await derive(BROKEN, 'ENTRYPOINT ["false"]');
  await lab('publish', IMAGE, NEXT, BROKEN, PREVIOUS);
}
