/** What a line of the audit log says. */

/** Who has sent a request. The node establishes every field but `claimedLogin` itself (N55). */
export interface Actor {
  /**
   * The role and the name in a certificate, such as `admin alice` or `node 2`. Callers without one are
   * `local`, `token` or `invitation`, which no certificate can spell because they have no space.
   */
  readonly credential: string;
  /** The Redis user that has logged in, if any. */
  readonly user?: string | undefined;
  /** The IP address of the other end, or `local` for a Unix socket. */
  readonly address: string;
  /** The person who runs the command, according to the client. */
  readonly claimedLogin?: string | undefined;
}

type Scalar = string | number | boolean | null;

export type AuditDetails = Readonly<Record<string, Scalar | readonly Scalar[] | undefined>>;

export interface AuditEntry {
  /** A name from the source code. Text from a request belongs in `details`. */
  readonly action: string;
  readonly details?: AuditDetails | undefined;
  /** Whether one line in an hour stands for all such actions from one address. */
  readonly isHourly?: boolean;
}

/** The credential and the address of a client of a Unix socket. */
export const LOCAL = 'local';
