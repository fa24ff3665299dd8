/**
 * The replicated state machine of the store: log entries in, answers out.
 *
 * It depends on the log alone. The same entries give the same answers and the same state on every
 * node, whatever the clock, the batches or restarts. `appliedIdx` is an exclusive length, as all
 * indices are; entry 0 sets the limits. A command is judged here and nowhere else (C2).
 */

import { assert, unreachable } from '../assert.js';
import type { Configuration } from '../membership.js';
import type { Command, CommandReply } from './operations/command.js';
import type { VersionedValue } from './model/value.js';
import { Digest } from './digest.js';
import { RECORD_BYTES } from './table/frozen-rows.js';
import { FrozenState, type StatePart } from './frozen-state.js';
import { estimateMemory, type MemoryUse } from './memory-use.js';
import { nonceKey } from './model/nonce.js';
import { OneShotTable } from './one-shots.js';
import { SessionTable } from './sessions.js';
import { Store } from './store.js';
import type { ScanBounds, ScanResult } from './model/scan.js';

interface Tables {
  readonly sessions: SessionTable;
  readonly oneShots: OneShotTable;
}

const CONFIGURED: CommandReply = { kind: 'configured' };

export class KvStateMachine {
  #store = new Store();
  /** Undefined until entry 0 has set their limits. */
  #tables: Tables | undefined;
  #appliedIdx = 0;
  #isLoading = false;
  /** That of the last stop sign that counted; undefined if the members never changed. */
  #configuration: Configuration | undefined;

  /** How many entries of the log have been applied; the next one has this index. */
  get appliedIdx(): number {
    return this.#appliedIdx;
  }

  get keyCount(): number {
    return this.#store.size;
  }

  /** Of all texts and bytes, in characters and bytes; long keys count, too. */
  get valueLength(): number {
    return this.#store.rows.besideLength;
  }

  /** About what the keys and values take in a snapshot. */
  get contentBytes(): number {
    return this.#store.rows.rowCount * RECORD_BYTES + this.valueLength;
  }

  get memoryUse(): MemoryUse {
    return estimateMemory(this.#store.rows, this.keyCount, this.#tables?.sessions.replyBytes ?? 0);
  }

  /** Grows with each key that is added. It is not replicated, and loading a snapshot resets it. */
  get addedKeyCount(): number {
    return this.#store.addedKeyCount;
  }

  get sessionCount(): number {
    return this.#tables?.sessions.size ?? 0;
  }

  /** Applies the entry at `index`, which is the next one, and answers it. */
  apply(index: number, command: Command): CommandReply {
    assert(index === this.#appliedIdx, 'entries are applied in log order');
    const reply = this.#applyCommand(index, command);
    this.#appliedIdx = index + 1;
    return reply;
  }

  /** Fetches into the cache what the next commands will touch. Changes nothing. */
  readAhead(commands: readonly Command[]): void {
    if (!this.#store.isLarge) return;
    const keys: string[] = [];
    for (const command of commands) {
      if (command.kind !== 'request' && command.kind !== 'oneShot') continue;
      const { operation } = command;
      if ('keys' in operation) keys.push(...operation.keys);
      else keys.push(operation.key);
    }
    this.#store.readAhead(keys);
  }

  /** What the key holds at `appliedIdx`. */
  get(key: string): VersionedValue | undefined {
    return this.#store.get(key);
  }

  /** Items in the order of their keys' UTF-8 bytes, within the limits of one answer. */
  scan(bounds: ScanBounds): ScanResult {
    return this.#store.scan(bounds);
  }

  /** The stored reply of a repeated command. Undefined does not mean that the command is new. */
  findReply(command: Command): CommandReply | undefined {
    // What a table says is true once the state is there that it belongs to (P8).
    if (this.#isLoading) return undefined;
    if (command.kind === 'request') {
      return this.#tables?.sessions.findReply(command.sessionId, command.sequence);
    }
    return command.kind === 'oneShot'
      ? this.#tables?.oneShots.find(nonceKey(command.nonce))
      : undefined;
  }

  /** Sorts at most this many keys into the order that a scan needs. False when all are sorted. */
  sortKeys(atMost: number): boolean {
    // One sort of the complete state is much faster than sorting it while it arrives.
    return this.#isLoading || this.#store.sortKeys(atMost);
  }

  /** Canonical fingerprint of data, sessions, one-shots and `appliedIdx`: 16 hex digits. */
  digest(): string {
    const digest = new Digest().number(this.#appliedIdx).number(this.#store.size);
    for (const { key, value, version } of this.#store.entries()) {
      digest.text(key).versionedValue({ value, version });
    }
    if (this.#tables !== undefined) digestTables(digest, this.#tables);
    return digest.hex();
  }

  /** The state of now, to be read part by part while entries are applied. Changes cost more until it is thawed. */
  freeze(): FrozenState {
    const tables = this.#tables;
    assert(tables !== undefined && !this.#isLoading, 'there is a state that can be frozen');
    const { sessions, oneShots } = tables;
    const { rows } = this.#store;
    return new FrozenState(this.#appliedIdx, {
      head: {
        kind: 'head',
        sessionLimit: sessions.limit,
        oneShotLimit: oneShots.limit,
        fallenIdx: oneShots.fallenIdx,
        rowCount: rows.rowCount,
        firstFreeRow: rows.firstFreeRow,
        configuration: this.#configuration,
      },
      sessions: Array.from(sessions.sessions(), (session) => ({ ...session })),
      oneShots: [...oneShots.oneShots()],
      rows: rows.freeze(),
    });
  }

  /**
   * True from the first part of another state to the last one. `appliedIdx` keeps its old value
   * meanwhile, and nothing may be read.
   */
  get isLoading(): boolean {
    return this.#isLoading;
  }

  /** Takes in the next part of another state. The first one, its head, drops the state of now. */
  load(part: StatePart): void {
    if (part.kind === 'head') {
      const { sessionLimit, oneShotLimit, fallenIdx } = part;
      this.#isLoading = true;
      this.#configuration = part.configuration;
      this.#store = new Store();
      this.#store.expect(part);
      this.#tables = {
        sessions: new SessionTable(sessionLimit),
        oneShots: new OneShotTable(oneShotLimit, fallenIdx),
      };
      return;
    }
    assert(this.#isLoading && this.#tables !== undefined, 'a state begins with its head');
    switch (part.kind) {
      case 'sessions':
        this.#tables.sessions.load(part.sessions);
        return;
      case 'oneShots':
        this.#tables.oneShots.load(part.oneShots);
        return;
      case 'rows':
        this.#store.load(part);
        return;
    }
  }

  /** The other state is complete, and holds all entries below `appliedIdx`. */
  endLoading(appliedIdx: number): void {
    assert(this.#isLoading, 'a state was loaded');
    this.#isLoading = false;
    this.#appliedIdx = appliedIdx;
  }

  #applyCommand(index: number, command: Command): CommandReply {
    if (command.kind === 'configure') return this.#configure(command);
    const tables = this.#tables;
    assert(tables !== undefined, 'entry 0 sets the limits, before any other');
    switch (command.kind) {
      case 'stopSign': {
        // One that a later leader adopted, after its configuration had ended, does nothing (H23).
        const inForce = this.#configuration?.configurationId ?? command.ends;
        if (command.ends === inForce) this.#configuration = command.next;
        return CONFIGURED;
      }
      case 'register':
        return tables.sessions.register(nonceKey(command.nonce), index);
      case 'request': {
        const verdict = tables.sessions.judge(command.sessionId, command.sequence);
        if (verdict.kind === 'answered') return verdict.reply;
        const reply = this.#store.execute(command.operation, index);
        const answer: CommandReply = { kind: 'executed', reply };
        tables.sessions.executed(verdict.session, answer, index);
        return answer;
      }
      case 'oneShot': {
        const nonce = nonceKey(command.nonce);
        const verdict = tables.oneShots.judge(nonce, command.floorIdx, index);
        if (verdict.kind === 'answered') return verdict.reply;
        const reply = this.#store.execute(command.operation, index);
        return tables.oneShots.executed(nonce, reply, index);
      }
      default:
        return unreachable(command);
    }
  }

  /**
   * Two leaders may each have proposed the limits. The first entry counts, a later one changes
   * nothing.
   */
  #configure(limits: {
    readonly sessionLimit: number;
    readonly oneShotLimit: number;
  }): CommandReply {
    this.#tables ??= {
      sessions: new SessionTable(limits.sessionLimit),
      oneShots: new OneShotTable(limits.oneShotLimit),
    };
    return CONFIGURED;
  }
}

function digestTables(digest: Digest, tables: Tables): void {
  const { sessions, oneShots } = tables;
  digest.number(sessions.limit).number(sessions.size);
  for (const session of sessions.sessions()) {
    digest.number(session.id).binary(session.nonce).number(session.lastSequence);
    digest.number(session.lastCommittedIdx);
    digest.number(session.lastReply === undefined ? 0 : 1);
    if (session.lastReply !== undefined) digest.commandReply(session.lastReply);
  }
  digest
    .number(oneShots.limit)
    .number(oneShots.size)
    .number(oneShots.fallenIdx + 1);
  for (const oneShot of oneShots.oneShots()) {
    digest.number(oneShot.index).binary(oneShot.nonce).commandReply(oneShot.reply);
  }
}
