/** Connects a running node with the code of `omnikv run --members` that replaces it after damage. */

export interface LiveNode {
  /** Describes damage that the node cannot repair, if it has any. */
  readonly damage: string | undefined;
  /** Whether the node has left the protocol for good, and serves only its status and its memory. */
  readonly isWithdrawn: boolean;
  /** The addresses of the members of the node's own last configuration. */
  readonly memberAddresses: readonly string[];
  /** Withdraws the node if another leader decides an entry without it. Resolves to `isWithdrawn`. */
  withdrawIfSpare(): Promise<boolean>;
  /** Sets the reason that /readyz gives for waiting. */
  waitsFor(reason: string): void;
}

/** Why the node's memory is no longer needed. */
export interface NodeEnd {
  readonly kind: 'replaced' | 'removed';
  readonly message: string;
}

/** Watches the node, and resolves when its process may end. Never rejects. */
export type Replacer = (node: LiveNode) => Promise<NodeEnd>;
