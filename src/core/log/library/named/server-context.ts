import type { Pid } from '../../omnipaxos/model/ballot.ts';
import type { StopSigns } from '../../omnipaxos/model/stop-sign.ts';
import type { Storage } from '../../omnipaxos/model/storage-port.ts';
import type { OmniPaxos } from '../../omnipaxos/omnipaxos.ts';
import type { ControlBody } from './control-messages.ts';

/** What the parts of a library server share. */
export interface ServerContext<T> {
  readonly pid: Pid;
  /** A random number that identifies this server from its start until it exits. */
  readonly runId: number;
  /** Returns the suggestions for the error of a server that has lost its storage. */
  readonly lossAdvice: () => readonly string[];
  readonly server: OmniPaxos<T>;
  readonly storage: Storage<T>;
  readonly stopSigns: StopSigns<T>;
  /** The election timeout, in which the parts measure their own timeouts. */
  readonly timeoutTicks: number;
  readonly nowTicks: () => number;
  /** Prints each distinct warning once. */
  readonly warn: (message: string) => void;
  readonly send: (to: Pid, body: ControlBody) => void;
  /** The server's own methods of these names reject a program that has the option `snapshots`. */
  readonly compact: OmniPaxos<T>['compact'];
  readonly installSnapshot: OmniPaxos<T>['installSnapshot'];
}
