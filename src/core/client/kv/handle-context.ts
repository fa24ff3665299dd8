import type { Client } from '../client.ts';
import type { Watches } from '../coordination/watches.ts';
import type { ClientPorts } from '../dispatch/connector.ts';

/** The state that the key spaces (views of a prefix) and locks of one `Kv` handle share. */
export interface HandleContext {
  readonly client: Client;
  readonly ports: ClientPorts;
  readonly watches: Watches;
  /** The default deadline and signal of a call. */
  readonly deadlineMs: number;
  readonly signal: AbortSignal | undefined;
}
