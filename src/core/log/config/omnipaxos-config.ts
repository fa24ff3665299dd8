/**
 * The configuration from which an OmniPaxos instance is built (Z4).
 *
 * A configuration is immutable and always valid: the constructor rejects invalid options, and
 * reports all problems at once.
 */

import {
  DEFAULT_BATCH_SIZE,
  DEFAULT_BUFFER_SIZE,
  DEFAULT_ELECTION_TICK_TIMEOUT,
  DEFAULT_FLUSH_BATCH_TICK_TIMEOUT,
  DEFAULT_RESEND_MESSAGE_TICK_TIMEOUT,
} from '../../base/limits.ts';
import { membershipOf, type FlexibleQuorum, type Membership } from '../../base/membership.ts';
import { OmniPaxos } from '../omnipaxos/omnipaxos.ts';
import type { EntryComparison } from '../omnipaxos/model/options.ts';
import type { StopSigns } from '../omnipaxos/model/stop-sign.ts';
import type { Storage } from '../omnipaxos/model/storage-port.ts';
import { PROTOCOL_FIELDS } from './config-fields.ts';
import type { OmniPaxosConfigOptions } from './config-options.ts';
import { configError, shown } from '../../base/settings/config-problem.ts';
import {
  checkProtocolOptions,
  PROTOCOL_OPTIONS,
  valueAt,
  type OptionProblem,
} from './config-schema.ts';
import { nearest } from '../../base/text.ts';

/** Additional options for `OmniPaxosConfig.build`. */
export interface BuildOptions<T> {
  /** Tests whether two entries are equal. By default, their fields are compared. */
  readonly isEqualEntry?: ((a: T, b: T) => boolean) | undefined;
  /**
   * Set to true if the messages passed to `handleIncoming` are already validated, for example by
   * `MessageReader`.
   */
  readonly areMessagesChecked?: boolean | undefined;
  /**
   * Set to true for a server that joins a running cluster. It copies the log from `peers`, and
   * starts to vote once `reconfigure` has made it a member.
   */
  readonly isJoining?: boolean | undefined;
  /** How `reconfigure` represents a stop sign as a log entry. Default: `{ stopSign }`. */
  readonly stopSigns?: StopSigns<T> | undefined;
  /** @internal */
  readonly comparison?: EntryComparison<T> | undefined;
}

/**
 * The validated, immutable configuration of one server. The package exports a subclass whose
 * `build` returns the public `OmniPaxos` of library/omnipaxos.ts, a wrapper that copies the values
 * that it exchanges with a program.
 */
export class OmniPaxosConfig {
  readonly configurationId: number;
  readonly pid: number;
  readonly peers: readonly number[];
  readonly flexibleQuorum: FlexibleQuorum | undefined;
  readonly leaderPriority: number;
  readonly electionTickTimeout: number;
  readonly resendMessageTickTimeout: number;
  readonly flushBatchTickTimeout: number;
  readonly batchSize: number;
  readonly bufferSize: number;
  /** The path exactly as configured; it is not resolved. */
  readonly loggerFilePath: string | undefined;

  /** Throws `OMNIKV_INVALID_CONFIG`, naming every problem. */
  constructor(options: OmniPaxosConfigOptions) {
    requireValidOptions(options);
    this.configurationId = options.configurationId;
    this.pid = options.pid;
    this.peers = Object.freeze([...options.peers]);
    const quorum = options.flexibleQuorum;
    this.flexibleQuorum =
      quorum &&
      Object.freeze({
        readQuorumSize: quorum.readQuorumSize,
        writeQuorumSize: quorum.writeQuorumSize,
      });
    this.leaderPriority = options.leaderPriority ?? 0;
    this.electionTickTimeout = options.electionTickTimeout ?? DEFAULT_ELECTION_TICK_TIMEOUT;
    this.resendMessageTickTimeout =
      options.resendMessageTickTimeout ?? DEFAULT_RESEND_MESSAGE_TICK_TIMEOUT;
    this.flushBatchTickTimeout = options.flushBatchTickTimeout ?? DEFAULT_FLUSH_BATCH_TICK_TIMEOUT;
    this.batchSize = options.batchSize ?? DEFAULT_BATCH_SIZE;
    this.bufferSize = options.bufferSize ?? DEFAULT_BUFFER_SIZE;
    this.loggerFilePath = options.loggerFilePath;
    Object.freeze(this);
  }

  /** The settings that this server and its peers must share. */
  get membership(): Membership {
    return membershipOf(this);
  }

  /**
   * Builds an instance on `storage`. If the storage was used before, the instance first recovers
   * the entries that it has missed. Throws `OMNIKV_CONFIG_CHANGED` if the data was written with a
   * different membership.
   */
  build<T>(storage: Storage<T>, options: BuildOptions<T> = {}): OmniPaxos<T> {
    return new OmniPaxos<T>(Object.assign({}, this, options), storage);
  }
}

export function requireValidOptions(options: OmniPaxosConfigOptions): void {
  // A JavaScript caller may omit the options altogether.
  if (typeof (options as unknown) !== 'object') {
    const message = 'options are required: configurationId, pid, peers';
    throw configError([{ place: 'OmniPaxosConfig', message }], []);
  }
  const problems = checkProtocolOptions(options).map((problem) => {
    const name = problem.path.join('.');
    const field = PROTOCOL_FIELDS.find(({ option }) => option === problem.path[0]);
    const message =
      problem.kind === 'unknown'
        ? unknownOption(name)
        : `${describe(problem, name, options)}; allowed: ${field?.allowed ?? ''}`;
    return { place: 'OmniPaxosConfig', message };
  });
  if (problems.length > 0) throw configError(problems, []);
}

function describe(problem: OptionProblem, name: string, options: unknown): string {
  if (problem.reason !== undefined) return `${name} ${problem.reason}`;
  if (problem.kind === 'missing') return `${name} is missing`;
  const value = valueAt(options, problem.path);
  const text = typeof value === 'string' ? JSON.stringify(value) : String(value);
  return `${name} is ${shown(text)}`;
}

function unknownOption(name: string): string {
  const meant = nearest(name, PROTOCOL_OPTIONS);
  return `unknown option ${name}${meant === undefined ? '' : `; did you mean ${meant}?`}`;
}
