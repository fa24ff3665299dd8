/**
 * get, put, del, incr, decr and cas in their plain forms, without oclif: a tenth of a second less.
 *
 * It takes what it understands wholly (keys, values, --dir, --json) and has a quarter of a second. All
 * else is the command's: any other flag, every error, an answer that is late. A change goes on there
 * under the same request id if its outcome is not known, so it takes effect at most once (C5).
 * The build makes one file of this and of what it imports; it must never load oclif, zod or TOML.
 */

import { openHandle } from '../core/client/index.js';
import { findCluster } from '../core/cluster/directory/find-cluster.js';
import { EXIT, OmnikvError, UnknownOutcomeError } from '../core/errors.js';
import { AnsweredError } from './terminal/answered-error.js';
import { givenDirectory } from './base/arguments.js';
import { commandBegins, endProcess, watchStreams } from './terminal/end-process.js';
import { argument } from './syntax/fields.js';
import { writeAnswer } from './operations/operation-outcome.js';
import { Output } from './terminal/output.js';
import { GET } from './verbs/get.js';
import { readWords, type Answer, type KeyOperation, type Verb } from './syntax/verb.js';
import { CAS, DECR, DEL, INCR, PUT } from './verbs/writes.js';

/** The table in verbs/index.ts would bring every other verb into the bundle. */
const SHORT_VERBS: readonly Verb[] = [GET, PUT, DEL, INCR, DECR, CAS];

/** The answers that are errors of a command. */
const ANSWERS: readonly number[] = [EXIT.notFound, EXIT.conditionFailed];

const TIMEOUT_MS = 250;

/** What was typed, if all of it is plain. */
interface PlainCommand {
  readonly verb: Verb;
  readonly words: readonly string[];
  readonly directory: string | undefined;
  readonly isJson: boolean;
}

/** Ends the process if the command was done; else gives what is left to do to the caller. */
export async function runShortPath(argv: readonly string[]): Promise<readonly string[]> {
  const command = readPlain(argv);
  const operation = command && parsePlain(command);
  if (operation === undefined) return argv;
  const output = new Output({ isJson: command!.isJson, directory: givenDirectory(argv) });
  try {
    const answer = await ask(command!, operation);
    begin(operation);
    writeAnswer(output, operation, answer);
  } catch (error) {
    const refusal = error instanceof AnsweredError ? error : undefined;
    const told = refusal?.error ?? error;
    // The cluster has answered; asking again would put the same refusal into the log once more.
    if (!(told instanceof OmnikvError) || !ANSWERS.includes(told.exit))
      return continued(argv, error);
    begin(operation);
    output.failure(told, refusal?.answer);
    process.exitCode = told.exit;
  }
  return await endProcess();
}

function begin(operation: KeyOperation): void {
  watchStreams();
  commandBegins(operation.kind === 'change' ? 'changes' : 'reads');
}

function readPlain([name, ...rest]: readonly string[]): PlainCommand | undefined {
  const verb = SHORT_VERBS.find((each) => each.name === name);
  if (verb === undefined) return undefined;
  let directory = process.env.OMNIKV_DIR;
  let isJson = false;
  const words: string[] = [];
  for (let at = 0; at < rest.length; at++) {
    const word = rest[at]!;
    // The full command decides what `--json true` and a second --dir mean.
    if (word === '--json' && !/^(?:true|false)$/.test(rest[at + 1] ?? '')) isJson = true;
    else if (word === '--dir' && at === rest.indexOf(word)) directory = rest[++at] ?? '';
    else if (word.startsWith('-')) return undefined;
    else words.push(word);
  }
  // An empty directory is an error, and one that looks like a flag is oclif's to judge.
  if (directory === '' || directory?.startsWith('-') === true) return undefined;
  return { verb, words, directory, isJson };
}

/** Undefined if a word is missing, too many or wrong: the command says so. */
function parsePlain({ verb, words }: PlainCommand): KeyOperation | undefined {
  const args = Object.values(verb.args);
  if (words.length < args.filter(({ isRequired }) => isRequired).length) return undefined;
  if (words.length > args.length && args.at(-1)?.type !== 'keys') return undefined;
  try {
    return readWords(verb, words.map(argument));
  } catch (error) {
    if (error instanceof OmnikvError) return undefined;
    throw error;
  }
}

async function ask({ verb, directory }: PlainCommand, operation: KeyOperation): Promise<Answer> {
  const { clusterId, layout } = findCluster({ directory });
  const client = openHandle({ clusterId, nodes: layout.endpoints(), deadlineMs: TIMEOUT_MS });
  try {
    const options = { deadlineMs: TIMEOUT_MS, changesAs: 'oneShots' } as const;
    return await verb.run(client, operation, options);
  } finally {
    client.close();
  }
}

/** Where the outcome is unknown the command asks again for the same request. */
function continued(argv: readonly string[], error: unknown): readonly string[] {
  if (!(error instanceof UnknownOutcomeError) || error.requestId === undefined) return argv;
  return [...argv, '--request-id', error.requestId];
}
