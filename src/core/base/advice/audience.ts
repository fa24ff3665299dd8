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

/** A flag with its value, a positional argument, or `--` with all that follows it. */
export interface TypedPart {
  /** The flag's name, without dashes. */
  readonly flag?: string;
  readonly words: readonly string[];
}

/** The command that the reader has run. Placeholders stand for its secrets. */
export interface Invocation {
  readonly name: readonly string[];
  readonly parts: readonly TypedPart[];
  /** All flags that the command accepts. */
  readonly flagNames: readonly string[];
  /** Whether the command could ask the reader a question. */
  readonly isAtTerminal: boolean;
}

interface AnyAudience {
  readonly invocation?: Invocation | undefined;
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
