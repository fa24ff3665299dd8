/** Writes the headers of messages, and keeps the messages of strangers from a server (Z19, Z20). */

import { OmnikvError } from '../../base/errors.ts';
import { nodeRandom } from '../../base/platform/node/node-random.ts';
import type { Pid } from '../omnipaxos/model/ballot.ts';
import { headerOf, isFrequent, type Header } from './message-header.ts';
import type { ClusterMessage } from './named/control-messages.ts';
import { ignoringWarning, memberDifference } from './named/handshake.ts';
import type { ServerContext } from './named/server-context.ts';
import type { LossAdvice } from './rescue.ts';

/** The kinds of message after which a server may no longer be blank. */
const FILLING: ReadonlySet<string> = new Set([
  'promise',
  'acceptSync',
  'decidedEntries',
  'snapshotOffer',
]);

export class PeerFilter<T> {
  readonly #context: ServerContext<T>;
  readonly #advice: LossAdvice;
  /** The servers whose latest message of an infrequent kind has passed. */
  readonly #admitted = new Set<Pid>();
  /** The run of each server that has been heard. */
  readonly #runIds = new Map<Pid, number>();
  #logId: string | undefined;
  /** The identity that this server adopts once it is no longer blank. */
  #heardLogId: string | undefined;

  constructor(context: ServerContext<T>, advice: LossAdvice) {
    this.#context = context;
    this.#advice = advice;
    this.#logId = context.storage.logId;
  }

  /** Whether a message of a frequent kind, which has no header, may be handled. */
  isAdmitted(pid: Pid): boolean {
    return this.#admitted.has(pid);
  }

  headerFor(to: Pid): Header {
    const { runId, server } = this.#context;
    const toRunId = this.#runIds.get(to);
    return { runId, toRunId, logId: this.#logId, configuration: server.getConfiguration() };
  }

  /** Returns whether a valid message for this server may be handled. */
  admits(message: ClusterMessage<T>): boolean {
    const { from, body } = message;
    if (isFrequent(body.kind)) return this.isAdmitted(from);
    const header = headerOf(message);
    if (body.kind === 'proposalForward') return this.isAdmitted(from);
    if (this.#hasLostStopSign(header)) {
      this.#advice.note(header);
      this.#context.server.haltWith(lostStopSign(this.#context.pid, from, this.#advice));
    }
    const difference = this.#differenceTo(header);
    if (difference !== undefined) {
      this.#admitted.delete(from);
      this.#context.warn(ignoringWarning(from, difference));
      return false;
    }
    this.#admitted.add(from);
    this.#advice.note(header);
    this.#runIds.set(from, header.runId);
    this.#heardLogId = header.logId ?? this.#heardLogId;
    return !FILLING.has(body.kind) || !this.#couldHideLoss(header);
  }

  /**
   * Gives the storage the identity of the log, before any message shows that this server has accepted a
   * round. A founder that has heard none draws it: every member has promised, so none has one.
   */
  storeLogId(): void {
    if (this.#logId === undefined) this.#adoptLogId();
  }

  #adoptLogId(): void {
    const { server, storage } = this.#context;
    if (storage.setLogId === undefined) return;
    if ((this.#heardLogId === undefined && !server.isFounder) || server.isBlank) return;
    const logId = this.#heardLogId ?? Buffer.from(nodeRandom.bytes(16)).toString('hex');
    storage.setLogId(logId);
    this.#logId = logId;
  }

  #differenceTo({ logId, configuration }: Header): string | undefined {
    if (logId !== undefined && logId !== (this.#logId ?? logId))
      return "another cluster's log, or a log that was created anew";
    return memberDifference(this.#context.server.getConfiguration(), configuration);
  }

  /**
   * A server that was the only first member founds a new log without asking any peer. It alone decided
   * the stop sign that added the others, so a healthy storage has that entry (Z17).
   */
  #hasLostStopSign({ configuration: theirs }: Header): boolean {
    const { pid, server, stopSigns } = this.#context;
    if (!theirs?.members.includes(pid) || theirs.sinceIdx === 0) return false;
    const ours = server.getConfiguration();
    if (ours?.sinceIdx !== 0 || ours.members.length > 1) return false;
    const last = server.read(server.getAcceptedIdx() - 1);
    return last === undefined || stopSigns.of(last.entry) === undefined;
  }

  /** A message that was meant for an earlier run must not fill a blank storage (Z19). */
  #couldHideLoss({ toRunId, configuration }: Header): boolean {
    const { pid, runId, server } = this.#context;
    if (!server.isBlank) return false;
    const isJoining = server.getConfiguration() === undefined;
    return toRunId !== runId || (isJoining && pid <= (configuration?.lastPid ?? 0));
  }
}

function lostStopSign(pid: Pid, peer: Pid, advice: LossAdvice): OmnikvError {
  const message = `server ${pid} has begun a log of its own, but server ${peer} shows that its cluster has more members, so its storage was lost`;
  const suggestions = [
    'Start this server on its own latest storage. The cluster has none of the entries in the new log.',
    'If that storage is lost, start a server with isJoining and a pid above all earlier ones, and replace this one with reconfigure.',
    advice.withoutQuorum,
  ];
  return new OmnikvError('OMNIKV_DATA_MISSING', message, { suggestions });
}
