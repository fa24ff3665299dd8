/** The address of a node. Callers pass it on unread; only the transport interprets it. */

/** A Unix domain socket on this machine. */
export interface Endpoint {
  readonly kind: 'unix';
  readonly path: string;
}

/**
 * The endpoints of the nodes, by pid. An endpoint is resolved again for each connection, because a
 * node's address can change. The result of `keys` changes as nodes are added and removed.
 */
export type Endpoints = Pick<ReadonlyMap<number, () => Endpoint>, 'get' | 'keys'>;

export function unixEndpoint(path: string): Endpoint {
  return { kind: 'unix', path };
}
