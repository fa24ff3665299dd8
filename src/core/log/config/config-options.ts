import type { ProtocolOptions } from '../omnipaxos/model/options.ts';

/** The options of one OmniPaxos instance. Timeouts are counted in calls of `tick`. */
export interface OmniPaxosConfigOptions extends ProtocolOptions {
  /** This server's id, from 1 to 2^32-1. A server that has lost its storage needs a new id. */
  readonly pid: number;
  /** The ids of the other servers; empty for a single-server cluster. */
  readonly peers: readonly number[];
  /**
   * Accepted for compatibility with the Rust crate `omnipaxos`, and ignored. omnikv limits its
   * buffers by fixed sizes in bytes instead.
   */
  readonly bufferSize?: number | undefined;
  /**
   * The file for the server's diagnostic log. An existing directory, or a path that ends in `/`,
   * gets `node<pid>.log`. A relative path starts at the working directory. Default: no log.
   */
  readonly loggerFilePath?: string | undefined;
}
