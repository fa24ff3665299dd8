/** Describes the reader of advice, and what runs the node that the advice concerns. */

export const SUPERVISORS = ['systemd', 'kubernetes', 'container', 'other'] as const;

/** How a node runs under `omnikv run`. */
export interface Supervision {
  readonly supervisor: (typeof SUPERVISORS)[number];
  /** The name of the unit, the pod or the container's host. */
  readonly name: string;
  /** The Kubernetes namespace of the pod, if it is known. */
  readonly namespace?: string | undefined;
  /** The id of the container, if its runtime reveals it. */
  readonly containerId?: string | undefined;
  /** With `--members`, a node without data joins by itself. */
  readonly hasMembers: boolean;
  readonly pid?: number | undefined;
}

interface AnyAudience {
  /** The flag that makes a command act on the same cluster, with its value. */
  readonly cluster?: readonly ['--dir' | '--url', string] | undefined;
}

/** The reader starts nodes with `omnikv start`, with `replicate`, or with a `TestCluster`. */
export interface UnsupervisedAudience extends AnyAudience {
  readonly supervisor: 'shell' | 'program' | 'test';
}

export interface SupervisedAudience extends AnyAudience, Supervision {
  /** The account that owns the cluster, if the reader is logged in as another one. */
  readonly user?: string | undefined;
  /** That account's home, if it is the cluster directory and relative paths begin there. */
  readonly home?: string | undefined;
  /** Set if the node has exited, so that its container can run no command. */
  readonly hasExited?: boolean | undefined;
}

export type Audience = UnsupervisedAudience | SupervisedAudience;

/** A user in the cluster directory, whose nodes have no supervisor. */
export const SHELL: Audience = { supervisor: 'shell' };
