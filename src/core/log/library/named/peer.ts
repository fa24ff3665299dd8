import type { LogIndex, Pid } from '../../omnipaxos/model/ballot.ts';
import type { ServerReport } from './control-messages.ts';

/** What this run of a server has learned about another pid. Nothing of it is stored. */
export class Peer {
  readonly pid: Pid;
  /** Whether the protocol may see this peer's messages. */
  isAdmitted = false;
  /** Whether the peer has answered a hello of this run. */
  hasAnswered = false;
  /** Whether the peer has ever shown that it has a `clusterName`. */
  isNamed = false;
  /** Whether a message of the protocol has arrived in the current round of hellos. */
  isHeardInRound = false;
  /** The rounds since the peer's last report in which messages of the protocol arrived. */
  unreportedRounds = 0;
  heardAtTick = -Infinity;
  differedAtTick = -Infinity;
  decidedIdx: LogIndex = 0;
  durableIdx: LogIndex = 0;
  #runId: number | undefined;
  /** The two runs that have stored the most as a member, the furthest first. */
  #furthestRuns: readonly Pick<ServerReport, 'runId' | 'durableIdx'>[] = [];

  constructor(pid: Pid) {
    this.pid = pid;
  }

  record({ runId, configuration, decidedIdx, durableIdx }: ServerReport): void {
    // Reports may be reordered, but the indices of one run only grow.
    const isSameRun = runId === this.#runId;
    this.#runId = runId;
    this.decidedIdx = Math.max(decidedIdx, isSameRun ? this.decidedIdx : 0);
    this.durableIdx = Math.max(durableIdx, isSameRun ? this.durableIdx : 0);
    // A joining server has not voted yet, so it may start again without its data.
    if (configuration?.members.includes(this.pid) !== true) return;
    this.#furthestRuns = [...this.#furthestRuns, { runId, durableIdx }]
      .sort((a, b) => b.durableIdx - a.durableIdx)
      .filter((run, at, runs) => at === 0 || run.runId !== runs[0]?.runId)
      .slice(0, 2);
  }

  /** The highest durable index that any run but `runId` has reported. */
  otherRunIdx(runId: number): LogIndex {
    return this.#furthestRuns.find((run) => run.runId !== runId)?.durableIdx ?? 0;
  }
}
