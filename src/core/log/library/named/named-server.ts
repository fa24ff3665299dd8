/** Connects the parts that the option `clusterName` adds to a server, and routes their messages. */

import type { Pid } from '../../omnipaxos/model/ballot.ts';
import type { SnapshotOffer } from '../../omnipaxos/model/messages.ts';
import { AutoSnapshots, type SnapshotOptions } from './auto-snapshots.ts';
import type { ControlMessage } from './control-messages.ts';
import { Handshake } from './handshake.ts';
import type { ServerContext } from './server-context.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';
import { SnapshotSender } from './snapshot-sender.ts';
import { StoredSnapshot } from './stored-snapshot.ts';
import { isTrim } from './trim-record.ts';
import { Trimmer } from './trimmer.ts';

/** The options with which servers exchange messages beside those of the protocol. */
export interface ClusterOptions {
  /**
   * The same name on all servers of one cluster, and on no others. Servers with a name compare their
   * settings, notice lost data, and can `trim`. All their peers need omnikv 0.9 or later. A
   * `PersistentStorage` records its first name, and `build` throws OMNIKV_CONFIG_CHANGED for another.
   */
  readonly clusterName: string;
  /** Lets the server take snapshots, compact its log, and send the snapshots to its peers. */
  readonly snapshots?: SnapshotOptions | undefined;
}

export class NamedServer<T> {
  readonly handshake: Handshake<T>;
  /** A server has either automatic snapshots or a trimmer. */
  readonly snapshots: AutoSnapshots<T> | undefined;
  readonly trimmer: Trimmer<T> | undefined;
  readonly #stored: StoredSnapshot<T>;
  readonly #sender: SnapshotSender<T>;
  readonly #receiver: SnapshotReceiver<T>;

  constructor(
    context: ServerContext<T>,
    { clusterName, snapshots }: ClusterOptions,
    isComparable: (entry: T) => boolean,
  ) {
    this.handshake = new Handshake(context, clusterName, isComparable);
    this.#stored = new StoredSnapshot(context, { isAutomatic: snapshots !== undefined });
    this.#sender = new SnapshotSender(context, this.#stored);
    this.#receiver = new SnapshotReceiver(context, this.#stored);
    const parts = { handshake: this.handshake, stored: this.#stored, sender: this.#sender };
    if (snapshots === undefined) this.trimmer = new Trimmer(context, parts);
    else this.snapshots = new AutoSnapshots(context, parts, snapshots);
  }

  get quietTicks(): number {
    return this.#stored.isBusy || this.#receiver.isActive ? 0 : this.handshake.quietTicks;
  }

  /** This includes the pause after a failed attempt, which has a warning of its own. */
  get isGettingSnapshot(): boolean {
    return !this.#stored.canSave || this.#receiver.isProgressing;
  }

  tick(): void {
    this.#stored.tick();
    this.#sender.tick();
    this.#receiver.tick();
    this.snapshots?.tick();
    this.trimmer?.tick();
    this.handshake.tick();
  }

  handle({ from, body }: ControlMessage): void {
    if (body.kind === 'hello' || body.kind === 'helloReply') this.handshake.handle(from, body);
    if (!this.handshake.heard(from).isAdmitted) return;
    if (body.kind === 'hello') this.#sender.noteProgress(from, body.decidedIdx);
    else if (body.kind === 'snapshotRequest') this.#sender.handleRequest(from, body);
    else if (body.kind === 'snapshotChunk') this.#receiver.handleChunk(from, body);
  }

  handleOffer(from: Pid, offer: SnapshotOffer): void {
    // A trim must not replace a program's state, and a state is useless without `restore`.
    const isUsable = isTrim(offer.snapshot)
      ? this.#stored.isSupported && this.trimmer?.hasProgramSnapshot === false
      : this.snapshots !== undefined;
    if (isUsable) this.#receiver.handleOffer(from, offer);
  }
}
