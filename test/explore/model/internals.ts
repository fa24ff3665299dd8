/**
 * The private members of the protocol that the search uses, under the names that load-protocol.ts
 * gives them. The compiler cannot compare this list with the source. After a rename, the search fails
 * with a TypeError, or stops exposing a mutant.
 */

import type { Configurations } from '../../../src/core/log/omnipaxos/configurations.ts';
import type { ReplicatedLog } from '../../../src/core/log/omnipaxos/log/replicated-log.ts';
import type { Ballot, Pid } from '../../../src/core/log/omnipaxos/model/ballot.ts';
import type { Message } from '../../../src/core/log/omnipaxos/model/messages.ts';
import type { Narrowing } from '../../../src/core/log/omnipaxos/narrowing.ts';
import type { OmniPaxos } from '../../../src/core/log/omnipaxos/omnipaxos.ts';
import type { Leader } from '../../../src/core/log/omnipaxos/roles/leader.ts';
import type { Participant } from '../../../src/core/log/omnipaxos/roles/participant.ts';
import type { ProtocolContext } from '../../../src/core/log/omnipaxos/roles/protocol-context.ts';
import type { Entry } from './inputs.ts';

export interface OpenNode extends OmniPaxos<Entry> {
  readonly _configurations: OpenConfigurations;
  readonly _log: ReplicatedLog<Entry>;
  readonly _outbox: { _held: { readonly after: number; readonly message: Message<Entry> }[] };
  readonly _failure: unknown;
  _input(handle: () => void): void;
}

interface OpenConfigurations extends Configurations<Entry> {
  readonly _context: ProtocolContext<Entry> & { readonly election: OpenElection };
  readonly _participant: OpenParticipant | undefined;
  readonly _narrowing: Narrowing;
  readonly _learners: Map<Pid, unknown>;
  _restartPart(): void;
}

interface OpenElection {
  _followed: Ballot;
}

export interface OpenParticipant extends Participant<Entry> {
  readonly _follower: { _prepare: unknown; _shortSince: unknown };
  readonly _leadership: (Leader<Entry> & { readonly _promises: Map<Pid, unknown> }) | undefined;
  _openRound(): void;
}
