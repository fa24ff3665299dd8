/**
 * The generated mutants of the protocol. They are all compiled into one bundle with a switch, because
 * compiling and optimizing a bundle for each would take far longer than the searches do.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { compareBallots } from '../../../src/core/log/omnipaxos/model/ballot.ts';
import { loadProtocol, PROTOCOL_FOLDER, ROOT, type Protocol } from '../model/load-protocol.ts';
import { comparisonsIn, type Comparison } from './comparisons.ts';

/**
 * The files that are mutated, each with the functions that are left out. Those only report a status,
 * limit the flow, start a hand-over, choose when to ask again, or serve a rescue, which no scenario has.
 * A new function counts by default.
 */
const FILES: Readonly<Record<string, string>> = {
  'roles/leader.ts': 'isWaiting paceBytes handOver startFetch levelDecided',
  'roles/replication.ts': 'isAllSent paceBytes accepted nextChunk chunkAt',
  'roles/follower.ts':
    'constructor phase isBehind noteDecided startRecovery handleDecidedHint noteSlowFrame handleTransferEnd reconnected isAnswerUnderWay heardLeader askAboutGap',
  'roles/participant.ts':
    'isSynchronised currentLeader handOver handleHandOver quietTicks endRound noteQuorum failStalledReads',
  'roles/heartbeats.ts': '',
  'roles/reads.ts': '',
  'roles/leader-reads.ts': 'refusal isQuorum',
  'roles/catch-up.ts': '',
  'roles/decided-transfer.ts': 'compactLog requestDecided',
  'log/log-sync.ts': '',
  'log/replicated-log.ts': 'measure chunk noteFetch',
  'model/members.ts': '',
  'model/ballot.ts': 'parseBallot',
};

const SOURCES = Object.entries(FILES).map(([path, leftOut]) => {
  const file = `${PROTOCOL_FOLDER}/${path}`;
  const code = readFileSync(join(ROOT, file), 'utf8');
  const comparisons = comparisonsIn(file, code).filter(
    ({ owner }) => !leftOut.split(' ').includes(owner),
  );
  return { file, code, comparisons };
});

export const COMPARISONS = SOURCES.flatMap(({ comparisons }) => comparisons);

export function mutantName(comparison: string, change: string): string {
  return `${comparison} -> ${change}`;
}

export const GENERATED = COMPARISONS.flatMap(({ name, changes }) => {
  return Object.keys(changes).map((change) => mutantName(name, change));
});

/** The bundle sees this object under the same name. */
export const mutation = {
  compareBallots,
  /** The index in `GENERATED` of the mutant that is switched on. */
  active: -1,
  /** `changed` has the results of a comparison's mutants, of which `first` is the first index. */
  pick(first: number, changed: readonly unknown[], original: unknown): unknown {
    const at = this.active - first;
    return at >= 0 && at < changed.length ? changed[at] : original;
  },
};

/** No comparison has a side effect, so each can be evaluated together with all of its mutants. */
function withSwitches(code: string, comparisons: readonly Comparison[]): string {
  const parts = code.split('');
  for (const { start, end, name, changes } of comparisons.toReversed()) {
    const first = GENERATED.indexOf(mutantName(name, Object.keys(changes)[0]!));
    parts[start] = `mutation.pick(${first}, [${Object.values(changes).join()}], ${parts[start]}`;
    parts[end - 1] += ')';
  }
  return parts.join('');
}

export const SWITCHES = SOURCES.map(({ file, code, comparisons }) => {
  return { file, find: code, replace: withSwitches(code, comparisons) };
});

let bundle: Promise<Protocol> | undefined;

/** Calls `use`, which must be synchronous, while this mutant or none is switched on. */
export async function withGenerated<Result>(
  name: string | undefined,
  use: (protocol: Protocol) => Result,
): Promise<Result> {
  if (name !== undefined && !GENERATED.includes(name))
    throw new Error(`no mutant is called ${name}`);
  const protocol = await (bundle ??= loadProtocol(SWITCHES, { mutation }));
  mutation.active = name === undefined ? -1 : GENERATED.indexOf(name);
  return use(protocol);
}
