/** Runs Redis commands through the real executor and the real state, without a cluster. */

import { encodeBatch, type Unit } from '../../../../src/features/redis/engine/batch/batch.ts';
import {
  decodeResults,
  type BatchResult,
} from '../../../../src/features/redis/engine/batch/results.ts';
import type { BudgetLimits } from '../../../../src/features/redis/engine/execution/budget.ts';
import { ChangeLog } from '../../../../src/features/redis/engine/execution/change-log.ts';
import { Draft } from '../../../../src/features/redis/engine/execution/draft.ts';
import { BatchExecutor } from '../../../../src/features/redis/engine/execution/batch-executor.ts';
import type { FreeSpace } from '../../../../src/features/redis/engine/execution/space-check.ts';
import { ALL_RIGHTS, type Rights } from '../../../../src/features/redis/engine/model/rights.ts';
import { findCommand } from '../../../../src/features/redis/engine/commands/table.ts';
import { ReplyWriter } from '../../../../src/features/redis/engine/model/reply-writer.ts';
import { KvApplication } from '../../../../src/core/store/kv/kv-application.ts';
import { HIGHEST_LEVEL } from '../../../../src/core/store/kv/model/format-constants.ts';
import { NO_OBSERVER } from '../../../../src/core/store/kv/state-observer.ts';
import { hashKey } from '../../../../src/core/store/kv/table/key-hash.ts';
import {
  DEFAULT_REDIS_WORK_LIMIT,
  MAX_REDIS_ALLOCATED_BYTES,
} from '../../../../src/core/base/limits.ts';
import type { EventListener } from '../../../../src/features/redis/engine/execution/unit-context.ts';

export function unitOf(commands: readonly (readonly string[])[], more: Partial<Unit> = {}): Unit {
  const isTransaction = commands.length > 1;
  return {
    commands,
    isTransaction,
    isRetry: false,
    protocol: 2,
    db: 0,
    user: 0,
    watches: [],
    ...more,
  };
}

export class LocalRedis {
  readonly store = new KvApplication(1);
  readonly changeLog = new ChangeLog(0, 4_096);
  /** The index of the next entry. */
  index = 1;
  logMs = 1_000;
  wallMs = 1_800_000_000_000;
  /** Logs every edit of a batch instead of its net result, as a reference for the latter. */
  logsSingleEdits = false;
  level = HIGHEST_LEVEL;
  db = 0;
  protocol: 2 | 3 = 2;
  rights: Rights = ALL_RIGHTS;
  limits: BudgetLimits = {
    maxWork: DEFAULT_REDIS_WORK_LIMIT,
    memoryBytes: MAX_REDIS_ALLOCATED_BYTES,
  };
  freeSpace: FreeSpace | undefined;
  /** The size of the effects of the last call. */
  effectBytes = 0;
  /** The encoded effects of each batch of the last call. */
  entries: Uint8Array[] = [];
  /** The key-space events of the last call, each as `DB EVENT KEY`. */
  events: string[] = [];
  onBug = (error: unknown): void => {
    throw error;
  };
  noteUse: (db: number, key: string) => void = () => undefined;
  onEvent: EventListener | undefined;
  #randomCount = 0;

  constructor() {
    this.store.observe({
      ...NO_OBSERVER,
      onEffect: (index, effect) => {
        this.changeLog.addEffect(index, effect);
        if (effect.kind === 'notify')
          this.events.push(`${effect.db} ${effect.event} ${effect.key}`);
      },
    });
  }

  /** Returns the reply as RESP bytes. A blocking command that finds nothing times out at once. */
  run(...args: string[]): string {
    return this.#reply(unitOf([args], { db: this.db, protocol: this.protocol }));
  }

  /** Runs the commands as one EXEC. */
  exec(...commands: string[][]): string {
    return this.#reply(
      unitOf(commands, { db: this.db, protocol: this.protocol, isTransaction: true }),
    );
  }

  /** Lets time pass, and applies a clock entry. */
  advance(ms: number): void {
    this.logMs += ms;
    this.wallMs += ms;
    this.store.advance({ nowMs: this.logMs, wallMs: this.wallMs }, this.index++);
  }

  /** Runs one round of batches, and applies their effects. */
  round(...batches: (readonly Unit[])[]): BatchResult[] {
    return this.#run(batches, 'round');
  }

  read(...units: Unit[]): BatchResult {
    return this.#run([units], 'read')[0]!;
  }

  #reply(unit: Unit): string {
    const isRead = unit.commands.every((args) => findCommand(args[0]!)?.access === 'read');
    const { results, stop } = isRead ? this.read(unit) : this.round([unit])[0]!;
    const [result] = results;
    if (stop === 'needsScripts') return '-NOSCRIPT No matching script. Please use EVAL.\r\n';
    if (result!.kind === 'discarded') return `-${result!.error}\r\n`;
    if (result!.kind !== 'transaction') return result!.reply;
    return `*${result!.replies.length}\r\n${result!.replies.join('')}`;
  }

  #run(batches: readonly (readonly Unit[])[], mode: 'round' | 'read'): BatchResult[] {
    const { store, logMs, wallMs, changeLog, freeSpace, limits } = this;
    this.events = [];
    const draft = new Draft(store);
    if (this.logsSingleEdits)
      draft.encodedSince = (mark) => Draft.prototype.encodedSince.call(draft, mark);
    const executor = new BatchExecutor({
      state: store,
      draft,
      mode,
      logMs,
      wallMs,
      level: this.level,
      changeLog,
      freeSpace,
      node: this,
      noteUse: this.noteUse,
      onEvent: this.onEvent,
      random: () => (hashKey(String(this.#randomCount++)) >>> 0) / 2 ** 32,
      onBug: this.onBug,
    });
    const entries = batches.map((units, at) => {
      const options = { sinceIdx: this.index + at, rightsOf: () => this.rights, limits };
      const outcome = executor.run(encodeBatch(units), { ...options, isTrial: units.length > 1 });
      if (outcome.kind !== 'executed') throw new Error(`the batch is ${outcome.kind}`);
      return { ...outcome, effects: outcome.effects.slice() };
    });
    this.entries = entries.map(({ effects }) => effects);
    this.effectBytes = entries.reduce((sum, { effects }) => sum + effects.length, 0);
    const answers = entries.map(({ results, rest }) => {
      const parts = [results];
      const writer = new ReplyWriter((bytes) => parts.push(Buffer.from(bytes, 'latin1')));
      writer.protocol = rest?.protocol ?? 2;
      if (rest !== undefined) writer.write(rest.reply);
      writer.flush();
      return decodeResults(Buffer.concat(parts));
    });
    if (mode === 'round') {
      for (const { effects } of entries)
        store.beginEffects(effects, this.index++, this.level).run(Infinity);
      if (store.hasUnstartedTtls) this.advance(0);
    }
    return answers;
  }
}
