/**
 * Repeats a finding on fresh instances, and writes it as a transcript.
 *
 * The replay uses none of the search's shortcuts: it compares and clears no state, and delivers only
 * messages that these instances have sent. A finding that it confirms is therefore real.
 */

import { formatBallot } from '../../src/core/log/omnipaxos/model/ballot.ts';
import { describeMessage } from '../../src/lab/simulator/base/describe-message.ts';
import { formatLog, type Input } from './model/inputs.ts';
import { checkCluster, mostDecided, Violation } from './model/invariants.ts';
import { recover } from './model/recovery.ts';
import { firstMembership, pidsOf } from './model/scenario.ts';
import { Server, type Setup } from './model/server.ts';
import type { Finding } from './search/search.ts';

const LEGEND = [
  '# Each line is one input of one server. The line below it shows what that changes in its log.',
  '# 2@3 is ballot 2 of n3, and c2.1@3 is a ballot of configuration 2. 1b is the second entry of n1.',
  '# stop1>2,3 is a stop sign that ends configuration 1 and names n2 and n3.',
];

/** Returns the transcript. Throws if the steps are impossible, or do not end in the same violation. */
export function replay(setup: Setup, finding: Finding): string {
  const lines = [...LEGEND, ''];
  let outcome = 'no violation';
  try {
    takeSteps(setup, finding, lines);
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    outcome = error.message;
  }
  const text = shortened([...lines, '', `# ${outcome}`, ''].join('\n'));
  if (outcome === finding.message) return text;
  throw new Error(`the replay does not confirm that ${finding.message}:\n${text}`);
}

function takeSteps(setup: Setup, { steps, running }: Finding, lines: string[]): void {
  const servers = pidsOf(setup.scenario).map((pid) => new Server(setup, pid));
  const network = new Set<string>();
  for (const { pid, input } of steps) {
    const server = servers[pid - 1]!;
    lines.push(`n${pid} ${describeInput(input)}`);
    if (input.kind === 'receive' && !network.has(JSON.stringify(input.message))) {
      throw new Violation('no server has sent this message');
    }
    if (input.kind === 'read' && input.decidedIdx > mostDecided(servers).decided.length) {
      throw new Violation('no server has decided that many entries');
    }
    const before = describeLog(server);
    try {
      const sent = server.take(input);
      if (sent === undefined) throw new Violation('this step is not possible');
      for (const message of sent) network.add(JSON.stringify(message));
    } finally {
      if (describeLog(server) !== before) lines.push(`     ${describeLog(server)}`);
    }
    checkCluster(servers, firstMembership(setup.scenario));
  }
  if (running === undefined) return;
  const survivors = running.map((pid) => servers[pid - 1]!);
  try {
    recover(setup, survivors);
  } finally {
    lines.push('', '# The faults stop. These servers run, and end in these states:');
    for (const server of survivors) lines.push(`n${server.pid}   ${describeLog(server)}`);
  }
}

function describeInput(input: Input): string {
  switch (input.kind) {
    case 'receive':
      return `← n${input.message.from}  ${describeMessage(input.message)}`;
    case 'lead':
      return 'takes over';
    case 'campaign':
      return 'is asked to become the leader';
    case 'prioritize':
      return 'changes its priority';
    case 'append':
      return 'appends an entry';
    case 'read':
      return `gets a read, after ${input.decidedIdx} entries were decided`;
    case 'change':
      return `proposes the members n${input.next.members.join()}`;
    case 'compact':
      return 'replaces its decided entries with a snapshot';
    case 'narrow':
      return `narrows its configuration to n${input.survivors.join()}`;
    case 'widen':
      return 'ends its narrowing';
    case 'crash':
      return 'loses power and restarts';
    case 'flush':
      return 'makes its oldest unflushed batch durable';
    case 'heartbeat':
      return 'sends heartbeats';
    case 'fetch':
      return `asks n${input.peer} for decided entries`;
    case 'reconnect':
      return `has a new connection to n${input.peer}`;
  }
}

function describeLog({ node, disk }: Server): string {
  const { promise, acceptedRound, decidedIdx, compactedIdx, configuration } = node._log;
  const parts = [
    `promised ${formatBallot(promise)}`,
    `accepted ${formatLog(disk.latest.entries)} in ${formatBallot(acceptedRound)}`,
    `decided ${decidedIdx}`,
  ];
  if (compactedIdx > 0) parts.push(`compacted ${compactedIdx}`);
  if (configuration?.sinceIdx) parts.push(`in configuration ${configuration.configurationId}`);
  if (disk.versions.length > 1) parts.push(`${disk.versions.length - 1} unflushed`);
  return parts.join(', ');
}

/** Most ballots have priority 0 and configuration 1. */
function shortened(text: string): string {
  return text
    .replaceAll('c0.n0.p0@0', 'none')
    .replaceAll(/c1\.n(\d+)\.p0@/g, '$1@')
    .replaceAll(/\.n(\d+)\.p0@/g, '.$1@');
}
