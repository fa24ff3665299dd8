/** Everything that can happen to one server. */

import type { Pid } from '../../../src/core/log/omnipaxos/model/ballot.ts';
import type { Message } from '../../../src/core/log/omnipaxos/model/messages.ts';
import type { StopSign } from '../../../src/core/log/omnipaxos/model/stop-sign.ts';
import type { NextMembers } from '../../../src/core/log/omnipaxos/reconfiguration.ts';

/** The entry `2b` is the second one that server 2 has appended. */
export type Entry = string | { readonly stopSign: StopSign };

export type Input =
  | { readonly kind: 'receive'; readonly message: Message<Entry> }
  | { readonly kind: 'lead' | 'append' | 'compact' | 'crash' }
  /** `campaign` calls `tryBecomeLeader`, and `prioritize` switches the priority between 0 and 1. */
  | { readonly kind: 'campaign' | 'prioritize' }
  | { readonly kind: 'change'; readonly next: NextMembers }
  | { readonly kind: 'narrow'; readonly survivors: readonly Pid[] }
  /** `decidedIdx` is the longest decided log of any server when the read arrives. */
  | { readonly kind: 'read'; readonly decidedIdx: number }
  /** `flush` makes one batch durable, and `widen` ends a narrowing. */
  | { readonly kind: 'flush' | 'widen' | 'heartbeat' }
  | { readonly kind: 'fetch' | 'reconnect'; readonly peer: Pid };

export interface Step {
  readonly pid: Pid;
  readonly input: Input;
}

/** A scenario limits how often these inputs occur. All others may occur any number of times. */
export const ACTIONS = [
  'lead',
  'campaign',
  'prioritize',
  'append',
  'read',
  'change',
  'compact',
  'narrow',
  'crash',
] as const;
export type Action = (typeof ACTIONS)[number];

export function isAction(kind: Input['kind']): kind is Action {
  return (ACTIONS as readonly string[]).includes(kind);
}

/** Equal entries have equal names. `stop1>2,3` ends configuration 1 and names the members 2 and 3. */
export function nameOf(entry: Entry): string {
  if (typeof entry === 'string') return entry;
  const { ends, next } = entry.stopSign;
  const isMajority = next.readQuorumSize === next.writeQuorumSize;
  const sizes = isMajority ? '' : `/${next.readQuorumSize}/${next.writeQuorumSize}`;
  return `stop${ends}>${next.members.join()}${sizes}`;
}

export function formatLog(entries: readonly Entry[]): string {
  return `[${entries.map(nameOf).join(' ')}]`;
}
