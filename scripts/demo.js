/**
 * Starts three real nodes, crashes them, and checks that nothing is lost. Each command is shown
 * with its output, and the first unexpected result ends the demo with status 1.
 *
 * The demo runs in a temporary directory whose name has a space and a non-ASCII letter. It removes
 * the directory at the end, also after Ctrl-C.
 *
 * npm run demo
 */

import { connectTo, readAll } from './support/cluster-client.js';
import { createSandbox, withCleanup } from './support/omnikv.js';
import { processesOf } from './support/processes.js';

const PUT_COUNT = 1_000;
const CONCURRENCY = 16;
const MAX = '18446744073709551615';

class Difference extends Error {}

function title(text) {
  process.stdout.write(`\n# ${text}\n`);
}

function show(text) {
  for (const line of text.split('\n').filter((line) => line !== '')) {
    process.stdout.write(`${line}\n`);
  }
}

/**
 * Runs and shows a line of omnikv commands joined by `&&`, and checks each result.
 *
 * @param {{ answer?: string, exit?: number }} expected `answer` is the exact standard output
 */
async function step(sandbox, line, expected = {}) {
  process.stdout.write(`$ ${line}\n`);
  for (const command of line.split(' && ')) {
    const answer = await sandbox.run(command.split(' ').slice(1));
    show(answer.stdout);
    // After a success, standard error has only progress messages.
    if (answer.exit !== 0) show(answer.stderr);
    const exit = expected.exit ?? 0;
    if (answer.exit !== exit) {
      throw new Difference(`${command}: exit status ${answer.exit}, expected ${exit}`);
    }
    if (expected.answer !== undefined && answer.stdout !== `${expected.answer}\n`) {
      throw new Difference(`${command}: expected the answer ${expected.answer}`);
    }
  }
}

/** Returns a large, distinct value, so that a wrong read cannot match by chance. */
function valueOf(index) {
  return 10_000_000_000_000_000_000n + BigInt(index) * 1_000_003n;
}

/** Sends concurrent puts until one fails. Returns the acknowledged ones, and the number that failed. */
async function putMany(client, onAcknowledged) {
  const acknowledged = new Map();
  let unanswered = 0;
  let next = 0;
  const caller = async () => {
    while (next < PUT_COUNT && unanswered === 0) {
      const index = next++;
      try {
        await client.put(`thousand-${index}`, valueOf(index));
        acknowledged.set(`thousand-${index}`, valueOf(index));
        onAcknowledged(acknowledged.size);
      } catch {
        unanswered += 1;
      }
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, caller));
  return { acknowledged, unanswered };
}

/** Signals the nodes directly, because the puts would finish before `omnikv crash` had started. */
function killAll(osPids) {
  process.stdout.write(`$ kill -KILL ${osPids.join(' ')}\n`);
  for (const osPid of osPids) process.kill(osPid, 'SIGKILL');
}

async function crashInTheMiddle(sandbox) {
  const { nodes } = await sandbox.json(['status']);
  const osPids = nodes.map((node) => node.osPid);
  process.stdout.write(`${PUT_COUNT} puts, ${CONCURRENCY} at a time; after 300 answers:\n`);
  const client = connectTo(sandbox.directory, { deadlineMs: 1_500, maxSessions: CONCURRENCY });
  const { acknowledged, unanswered } = await putMany(client, (count) => {
    if (count === 300) killAll(osPids);
  });
  client.close();
  process.stdout.write(`${acknowledged.size} acknowledged, ${unanswered} without an answer\n`);
  if (acknowledged.size === PUT_COUNT) throw new Difference('the crash came too late');
  await step(sandbox, 'omnikv recover');
  const reader = connectTo(sandbox.directory, {});
  const found = await readAll(reader, 'thousand-');
  reader.close();
  for (const [key, value] of acknowledged) {
    if (found.get(key) !== value) throw new Difference(`${key}: ${found.get(key)}, not ${value}`);
  }
  for (const [key, value] of found) {
    const index = Number(key.slice('thousand-'.length));
    if (value !== valueOf(index)) throw new Difference(`${key} holds ${value}`);
  }
  process.stdout.write(`all ${acknowledged.size} acknowledged puts are there, every value exact\n`);
}

async function run(sandbox) {
  title('A cluster of three real processes');
  await step(sandbox, 'omnikv init --nodes 3');
  await step(sandbox, 'omnikv start');
  await step(sandbox, 'omnikv put key 5');
  await step(sandbox, 'omnikv get key', { answer: '5' });
  await step(sandbox, `omnikv put big ${MAX}`);
  await step(sandbox, 'omnikv get big', { answer: MAX });

  title('One node is killed (SIGKILL) and comes back');
  await step(sandbox, 'omnikv crash 2 && omnikv recover 2');
  await step(sandbox, 'omnikv get key', { answer: '5' });

  title('The leader is killed: the others elect a new one');
  await step(sandbox, 'omnikv crash leader');
  await step(sandbox, 'omnikv put key 6');
  await step(sandbox, 'omnikv status', { exit: 3 });
  await step(sandbox, 'omnikv recover');
  await step(sandbox, 'omnikv get key', { answer: '6' });

  title('Two nodes are killed: no majority, no answer, and nothing is made up');
  await step(sandbox, 'omnikv crash 1');
  await step(sandbox, 'omnikv crash 3');
  await step(sandbox, 'omnikv get key --timeout 1s', { exit: 69 });
  await step(sandbox, 'omnikv recover');
  await step(sandbox, 'omnikv get key', { answer: '6' });

  title('All three are killed at once in the middle of a thousand puts');
  await crashInTheMiddle(sandbox);

  title('Stopped, started, and still there');
  await step(sandbox, 'omnikv stop && omnikv start');
  await step(sandbox, 'omnikv get key', { answer: '6' });
  await step(sandbox, 'omnikv get big', { answer: MAX });
  await step(sandbox, 'omnikv incr key 36', { answer: '42' });
  await step(sandbox, 'omnikv status');
  await step(sandbox, 'omnikv stop');

  const left = processesOf(sandbox.directory);
  if (left.length > 0) throw new Difference(`still running: ${left.map((p) => p.osPid).join()}`);
}

const startedMs = performance.now();
const sandbox = await createSandbox('omnikv démo');
process.stdout.write(`Working in ${sandbox.directory}\n`);
try {
  await withCleanup(sandbox, () => run(sandbox));
  const seconds = ((performance.now() - startedMs) / 1_000).toFixed(1);
  process.stdout.write(`\nThe job is done (${seconds} s). Everything is stopped and removed.\n`);
} catch (error) {
  const text = error instanceof Difference ? error.message : error.stack;
  process.stderr.write(`\nDIFFERENT: ${text}\n`);
  process.exitCode = 1;
}
