/**
 * A fast path for the plain forms of get, put, del, incr, decr and cas. Skipping oclif saves about
 * 0.1 s.
 *
 * It handles only keys, values, --dir and --json, with a short timeout. Any other flag, a
 * timeout, and most errors fall back to the full command. If a write's outcome is unknown, the full
 * command retries it with the same request id, so it takes effect at most once (C5). The build
 * bundles this module and its imports into one file, which must never load oclif, zod or the TOML
 * parser.
 */

import { openHandle } from '../core/client/index.ts';
import { addressBookOf } from '../core/cluster/directory/cluster-addresses.ts';
import { chooseCluster, locateCluster } from '../core/cluster/directory/find-cluster.ts';
import { EXIT, OmnikvError, UnknownOutcomeError } from '../core/base/errors.ts';
import { AnsweredError } from './terminal/answered-error.ts';
import { givenDirectory } from './base/arguments.ts';
import { commandBegins, endProcess, watchStreams } from './terminal/end-process.ts';
import { argument } from './syntax/fields.ts';
import { writeAnswer } from './operations/operation-outcome.ts';
import { Output } from './terminal/output.ts';
import { GET } from './verbs/get.ts';
import { readWords, type Answer, type KeyOperation, type Verb } from './syntax/verb.ts';
import { CAS, DECR, DEL, INCR, PUT } from './verbs/writes.ts';
import { CLIENT_FEATURES } from '../features/client.ts';

/**
 * The table in verbs/index.ts would bring every other verb (an operation such as `scan`) into the
 * bundle.
 */
const SHORT_VERBS: readonly Verb[] = [GET, PUT, DEL, INCR, DECR, CAS];

/** Exit statuses that report a definite response from the cluster, and need no fallback. */
const ANSWERS: readonly number[] = [EXIT.notFound, EXIT.conditionFailed];

const TIMEOUT_MS = 250;
/** Leaves time for a TLS handshake with a distant host, which the fallback would have to repeat. */
const NETWORK_TIMEOUT_MS = 1_500;

/** A command line that the fast path fully understands. */
interface PlainCommand {
  readonly verb: Verb;
  readonly words: readonly string[];
  readonly directory: string | undefined;
  readonly isJson: boolean;
}

/**
 * Exits the process if the fast path handled the command. Otherwise returns the arguments for the
 * full command.
 */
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
    const answered = error instanceof AnsweredError ? error : undefined;
    const reported = answered?.error ?? error;
    // A definite response is reported here, because a retry would append the same rejected write to
    // the log again.
    if (!(reported instanceof OmnikvError) || !ANSWERS.includes(reported.exit))
      return continued(argv, error);
    begin(operation);
    output.failure(reported, answered?.answer);
    process.exitCode = reported.exit;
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
  let directory: string | undefined;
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
  // The full command handles an empty directory, which is an error, and one that looks like a flag.
  if ((directory ?? process.env.OMNIKV_DIR) === '' || directory?.startsWith('-') === true)
    return undefined;
  return { verb, words, directory, isJson };
}

/** Returns undefined if the arguments are invalid, so that the full command reports the error. */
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
  const cluster = locateCluster({ ...chooseCluster({ directory }), features: CLIENT_FEATURES });
  const nodes = addressBookOf(cluster);
  const deadlineMs = nodes.isNetworked ? NETWORK_TIMEOUT_MS : TIMEOUT_MS;
  const client = openHandle({ clusterId: cluster.clusterId, nodes, deadlineMs });
  try {
    const options = { deadlineMs, changesAs: 'oneShots' } as const;
    return await verb.run(client, operation, options);
  } finally {
    client.close();
  }
}

/**
 * Adds the request id of a write with an unknown outcome, so that the full command retries the same
 * request.
 */
function continued(argv: readonly string[], error: unknown): readonly string[] {
  if (!(error instanceof UnknownOutcomeError) || error.requestId === undefined) return argv;
  return [...argv, '--request-id', error.requestId];
}
