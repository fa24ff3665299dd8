import type { Client } from '../client.js';
import type { Watches } from '../coordination/watches.js';
import type { ClientPorts } from '../dispatch/connector.js';

/** What the spaces and locks of one handle share. */
export interface HandleContext {
  readonly client: Client;
  readonly ports: ClientPorts;
  readonly watches: Watches;
  /** The limits of a call that names none of its own. */
  readonly deadlineMs: number;
  readonly signal: AbortSignal | undefined;
}
