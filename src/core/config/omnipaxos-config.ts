/**
 * OmniPaxosConfig: what an instance must know before it is built (Z3, Z4).
 *
 * Immutable, and legal once it exists: the constructor and `withToml` refuse what is not, and name
 * every problem at once. Both TOML layouts of the reference load; they never mix in one file.
 */

import {
  DEFAULT_BATCH_SIZE,
  DEFAULT_BUFFER_SIZE,
  DEFAULT_ELECTION_TICK_TIMEOUT,
  DEFAULT_FLUSH_BATCH_TICK_TIMEOUT,
  DEFAULT_RESEND_MESSAGE_TICK_TIMEOUT,
} from '../limits.js';
import { membershipOf, type FlexibleQuorum, type Membership } from '../membership.js';
import { OmniPaxos } from '../omnipaxos/omnipaxos.js';
import type { StopSigns } from '../omnipaxos/model/stop-sign.js';
import type { Storage } from '../omnipaxos/model/storage-port.js';
import { nodeFileSystem } from '../platform/node/node-file-system.js';
import { CONFIG_FIELDS, fieldOfOption } from './config-fields.js';
import { readConfigFile } from './config-file.js';
import type { OmniPaxosConfigOptions } from './config-options.js';
import { configError, shown } from './config-problem.js';
import { checkProtocolOptions, valueAt, type OptionProblem } from './config-schema.js';
import { nearestKey } from './nearest-key.js';

/** What a program may add when it builds an instance. */
export interface BuildOptions<T> {
  /** Whether two entries are the same. Default: their fields are. */
  readonly isEqualEntry?: ((a: T, b: T) => boolean) | undefined;
  /** True if what comes to `handleIncoming` was checked already, as by `MessageReader`. */
  readonly areMessagesChecked?: boolean | undefined;
  /** True for a new server of a cluster that runs: it learns from `peers`, and votes once `reconfigure` has named it. */
  readonly isJoining?: boolean | undefined;
  /** How `reconfigure` writes its entries. Default: `{ stopSign }`. */
  readonly stopSigns?: StopSigns<T> | undefined;
}

/** The validated, immutable configuration of one server. Programs get a subclass, which builds a copying instance. */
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
  /** As it was written. */
  readonly loggerFilePath: string | undefined;

  /** Throws `OMNIKV_INVALID_CONFIG`, naming every problem. */
  constructor(options: OmniPaxosConfigOptions) {
    refuseIllegal(options);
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

  /** Reads a TOML file of either layout. A relative path counts from the working directory. */
  static withToml(path: string): OmniPaxosConfig {
    const { options } = readConfigFile({ fileSystem: nodeFileSystem, path });
    return new OmniPaxosConfig(options);
  }

  /** What this server and its peers must agree on. */
  get membership(): Membership {
    return membershipOf(this);
  }

  /**
   * An instance on this storage. If the storage was used before, the instance first finds out what it has
   * missed. Throws `OMNIKV_CONFIG_CHANGED` if the data was written under another membership.
   */
  build<T>(storage: Storage<T>, options: BuildOptions<T> = {}): OmniPaxos<T> {
    return new OmniPaxos<T>(Object.assign({}, this, options), storage);
  }
}

function refuseIllegal(options: OmniPaxosConfigOptions): void {
  // A program in JavaScript may leave them out.
  if (typeof (options as unknown) !== 'object') {
    const message = 'it needs options: configurationId, pid, peers';
    throw configError([{ place: 'OmniPaxosConfig', message }], []);
  }
  const problems = checkProtocolOptions(options).map((problem) => {
    const name = problem.path.join('.');
    const field = fieldOfOption(String(problem.path[0]));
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
  const nearest = nearestKey(
    name,
    CONFIG_FIELDS.map((field) => field.option),
  );
  return `unknown option ${name}${nearest === undefined ? '' : `; did you mean ${nearest}?`}`;
}
