/**
 * The option `rescue`, with which the survivors of a cluster go on without a quorum (Z27).
 *
 * They narrow their configuration, and decide a stop sign that names only themselves. The option names
 * that configuration and the identity of the log, so it does nothing afterwards, or in a cluster that
 * is created again. It does nothing on any other server either, so an emptied one still never votes.
 */

import { errorIdOf, OmnikvError } from '../../base/errors.ts';
import { isObject } from '../../base/json.ts';
import { rejectUnknownOptions } from '../../base/unknown-options.ts';
import type { Pid } from '../omnipaxos/model/ballot.ts';
import { isPid } from '../omnipaxos/model/message-check.ts';
import type { Storage } from '../omnipaxos/model/storage-port.ts';
import { isSameSet } from '../omnipaxos/narrowing.ts';
import { isBlank } from '../omnipaxos/roles/founding.ts';
import { mistake } from './argument-checks.ts';
import { headerOf, type Header } from './message-header.ts';
import type { ClusterMessage } from './named/control-messages.ts';
import type { ServerContext } from './named/server-context.ts';

/** Lets the servers that still have their storage go on without a quorum, as the only members. */
export interface RescueOptions {
  /** The log and its configuration, as the error of a server with an empty storage prints them. */
  readonly log: string;
  /** The members that still have their storage. All of them must run with the same option. */
  readonly survivors: readonly Pid[];
}

interface Survivors {
  readonly configurationId: number;
  readonly pids: readonly Pid[];
}

/**
 * A survivor listens for the other members for this many election timeouts. It is an ordinary member
 * until then, because the first round that the survivors accept may already drop decided entries.
 */
const LISTENING_TIMEOUTS = 5;
/** A rescue that takes this many election timeouts lacks a survivor. */
const WARNING_TIMEOUTS = 20;
const LOG_NAME = /^(?<identity>[0-9a-f]{8})\.c(?<configurationId>[1-9]\d*)$/;

/** A log that was founded by an early release has no identity. Every log that is created now has one. */
function identityOf(logId: string | undefined): string {
  return (logId ?? '00000000').slice(0, 8);
}

/** Validates the option, and returns undefined unless this server is one of its survivors. */
export function survivorsOf(
  rescue: RescueOptions | undefined,
  pid: Pid,
  storage: Storage<unknown>,
): Survivors | undefined {
  if (rescue === undefined) return undefined;
  if (!isObject(rescue)) throw mistake('rescue must be an object with log and survivors');
  rejectUnknownOptions('rescue', rescue, ['log', 'survivors']);
  const { identity, configurationId } = LOG_NAME.exec(rescue.log)?.groups ?? {};
  if (identity === undefined)
    throw mistake('rescue.log must be the value that a server with an empty storage prints');
  const isList: boolean = Array.isArray(rescue.survivors);
  const pids = isList ? [...rescue.survivors] : [];
  if (pids.length === 0 || !pids.every(isPid) || new Set(pids).size < pids.length)
    throw mistake('rescue.survivors must be a list of distinct pids');
  if (storage.setLogId === undefined)
    throw mistake(
      'rescue needs a storage with logId and setLogId, to tell this log from a later one',
    );
  if (!pids.includes(pid) || isBlank(storage.state()) || identity !== identityOf(storage.logId))
    return undefined;
  return { configurationId: Number(configurationId), pids };
}

export class Rescue<T> {
  readonly #context: ServerContext<T>;
  readonly #survivors: Survivors | undefined;
  #ticks = 0;
  #wasActive: boolean;

  constructor(context: ServerContext<T>, survivors: Survivors | undefined) {
    this.#context = context;
    this.#survivors = survivors;
    this.#wasActive = this.isActive;
    if (!this.isActive) context.warn(this.#inactiveWarning());
  }

  get isActive(): boolean {
    const { server } = this.#context;
    const survivors = this.#survivors;
    if (survivors === undefined) return false;
    if (survivors.configurationId !== server.getConfiguration()?.configurationId) return false;
    return server.narrowingObstacle(survivors.pids) === undefined;
  }

  #inactiveWarning(): string {
    const { server } = this.#context;
    const members = server.getConfiguration()?.members.join(', ') ?? 'unknown';
    const state = server.isBlank
      ? 'an empty storage'
      : `the log '${this.#logName}', whose members are ${members}`;
    return `the option rescue has no effect on this server, which has ${state}. Remove the option once the rescue is over`;
  }

  tick(): void {
    const wasActive = this.#wasActive;
    this.#wasActive = this.isActive;
    if (this.#wasActive) this.#advance();
    else if (wasActive) this.#finish();
  }

  /** A survivor's log may end in an earlier stop sign, which then ends the configuration instead. */
  #finish(): void {
    const { server, warn } = this.#context;
    const members = server.getConfiguration()?.members ?? [];
    if (isSameSet(members, this.#survivors!.pids)) return;
    warn(
      `an earlier change of members has ended the rescue, and the members are now ${members.join(', ')}. If they have no quorum, repeat it with log: '${this.#logName}'`,
    );
  }

  get #logName(): string {
    const { server, storage } = this.#context;
    return logName({ logId: storage.logId, configuration: server.getConfiguration() });
  }

  #advance(): void {
    const { server, timeoutTicks, warn } = this.#context;
    const members = this.#survivors!.pids;
    this.#ticks += 1;
    if (this.#ticks === WARNING_TIMEOUTS * timeoutTicks)
      warn(
        `it serves nothing until all the survivors ${members.join(', ')} run with the same option rescue. To give up the rescue, remove the option from all of them`,
      );
    if (this.#ticks < LISTENING_TIMEOUTS * timeoutTicks) return;
    server.narrow(members, Infinity);
    if (server.status().role !== 'leader') return;
    try {
      server.reconfigure({ members });
    } catch (error) {
      if (!PASSING_REFUSALS.has(errorIdOf(error))) throw error;
    }
  }

  /** Stops this server if a member that would be removed still runs on its storage. */
  note(message: ClusterMessage<T>): void {
    const { from, body } = message;
    if (body.kind !== 'heartbeatRequest' || !this.isActive) return;
    const { server, pid, stopSigns } = this.#context;
    const { configurationId, pids } = this.#survivors!;
    const hasStorage = body.decidedIdx > 0 || headerOf(message).logId !== undefined;
    const isMember = server.getConfiguration()?.members.includes(from) === true;
    if (!hasStorage || !isMember || pids.includes(from)) return;
    // Another survivor may have decided the stop sign already, and would then need this one.
    const last = server.read(server.getAcceptedIdx() - 1);
    const next = last && stopSigns.of(last.entry)?.next;
    const isUnderWay =
      next?.configurationId === configurationId + 1 && isSameSet(next.members, pids);
    if (!isUnderWay) server.haltWith(memberIsAlive(pid, from));
  }
}

const PASSING_REFUSALS: ReadonlySet<string | undefined> = new Set([
  'OMNIKV_NOT_LEADER',
  'OMNIKV_RECONFIGURING',
  'OMNIKV_MEMBERS_BEHIND',
]);

function memberIsAlive(pid: Pid, peer: Pid): OmnikvError {
  const message = `server ${pid} does not rescue the log, because server ${peer} still runs on its storage and is not among the survivors`;
  const suggestions = [
    'If the running servers are a quorum, remove the option rescue, and replace the lost servers with reconfigure.',
    `Otherwise add ${peer} to the survivors, and start all of them again.`,
  ];
  return new OmnikvError('OMNIKV_NOT_ABANDONED', message, { suggestions });
}

type LogOfPeer = Pick<Header, 'logId' | 'configuration'>;

function logName({ logId, configuration }: LogOfPeer): string {
  return `${identityOf(logId)}.c${configuration?.configurationId ?? 1}`;
}

/** What a server that has lost its storage prints. The values for a rescue come from its peers' headers. */
export class LossAdvice {
  readonly #pid: Pid;
  #log: LogOfPeer = {};

  constructor(pid: Pid) {
    this.#pid = pid;
  }

  /** Keeps the latest configuration, and ignores the peers that are blank too if any other is heard. */
  note({ logId, configuration }: Header): void {
    const { logId: knownId, configuration: known } = this.#log;
    const isLater = (configuration?.configurationId ?? 0) > (known?.configurationId ?? 0);
    this.#log = { logId: logId ?? knownId, configuration: isLater ? configuration : known };
  }

  get suggestions(): string[] {
    return [
      'Start this server on its own latest storage. A MemoryStorage does not survive a restart.',
      'If that storage is lost, or this server is new, start it with isJoining and a pid above all earlier ones, and add it with reconfigure.',
      this.withoutQuorum,
    ];
  }

  get withoutQuorum(): string {
    const others = this.#log.configuration?.members.filter((pid) => pid !== this.#pid) ?? [];
    return (
      `If the others have no quorum, first build them with rescue: { log: '${logName(this.#log)}', survivors: [${others.join(', ')}] }. ` +
      'List only the servers that still have their storage, and never start the rest again. Decided entries that no survivor holds are then lost.'
    );
  }
}
