/**
 * Asks the nodes about their flushes, as an undo does.
 *
 * Invariant 60: where a node calls its record complete, it has every flush and swap of the decided log
 * (Y52). A node with a sound and large disk also serves every entry that a recorded flush needs (Y50).
 */

import { assert } from '../../core/base/assert.ts';
import { MAX_RECORDED_CHANGES } from '../../core/base/limits.ts';
import { KvStateMachine } from '../../core/store/kv/kv-state-machine.ts';
import { REDIS_DATABASES } from '../../core/store/kv/model/format-constants.ts';
import { decodeCommand } from '../../core/store/kv/operations/command-codec.ts';
import { NO_OBSERVER } from '../../core/store/kv/state-observer.ts';
import type { ServerReplyBody } from '../../core/store/wire/client-messages.ts';
import {
  omittedIdxOf,
  type KeptFlushes,
  type RecordedChange,
} from '../../core/store/wire/kept-flushes.ts';
import type { RequestOf } from '../../core/store/wire/requests.ts';
import type { Prng } from './base/prng.ts';
import { InvariantViolation } from './invariants/invariant-violation.ts';
import { checkPage } from './log-follower.ts';
import type { SimulatedNode } from './node/simulated-node.ts';
import type { World } from './world.ts';

const POLL_US = 20_000;
const DEADLINE_MS = 1_000;

export class FlushFollower {
  readonly #world: World;
  readonly #prng: Prng;
  /** Applies the decided log without snapshots or restarts, to find its changes. */
  readonly #model = new KvStateMachine();
  readonly #changes: (Pick<RecordedChange, 'index' | 'change'> & { readonly db: number })[] = [];

  constructor(world: World, prng: Prng) {
    this.#world = world;
    this.#prng = prng;
    this.#model.store.observe({
      ...NO_OBSERVER,
      onEffect: (index, effect) => {
        if ((effect.kind === 'clear' || effect.kind === 'swap') && effect.db < REDIS_DATABASES)
          this.#changes.push({
            index,
            db: effect.db,
            change: effect.kind === 'clear' ? 'flushed' : 'swapped',
          });
      },
    });
  }

  pollUntil(untilUs: number): void {
    const { queue, pids } = this.#world;
    const node = this.#world.node(this.#prng.pick(pids));
    ask(node, { kind: 'keptFlushes' }, (answer) => {
      if (answer.kind !== 'keptFlushes') return;
      // The world learns of an entry's decision after the event in which a node applies it.
      queue.after(0, () => {
        this.#checkRecord(node, answer.record);
        this.#checkFiles(node, answer.record);
      });
    });
    if (queue.nowUs < untilUs) queue.after(POLL_US, () => this.pollUntil(untilUs));
  }

  #checkRecord({ pid }: SimulatedNode, record: KeptFlushes): void {
    const { changes, known } = record;
    const { invariants, marks } = this.#world;
    for (const entry of invariants.decided.slice(this.#model.appliedIdx)) {
      const command = decodeCommand(entry);
      assert(command.ok, 'a decided entry can be decoded');
      this.#model.apply(this.#model.appliedIdx, command.value);
    }
    const recorded = new Set(changes.map(({ index, change }) => `${index} ${change}`));
    if (recorded.size < changes.length)
      throw new InvariantViolation(60, `node ${pid} has recorded a change twice`);
    for (const { index, db, change } of this.#changes) {
      if (
        recorded.has(`${index} ${change}`) ||
        (change === 'flushed' && index < omittedIdxOf(record, db))
      )
        continue;
      if (known.some(({ fromIdx, toIdx }) => fromIdx <= index && index < toIdx))
        throw new InvariantViolation(60, `node ${pid} has not recorded entry ${index}`);
    }
    if (known.length > 1) marks.hit('record of flushes has a gap');
  }

  #checkFiles(node: SimulatedNode, { changes, kept, appliedIdx }: KeptFlushes): void {
    const fail = (what: string): void => {
      const isExcused =
        node.keepsFromIdx === Infinity ||
        node.isDamaged ||
        this.#changes.length > MAX_RECORDED_CHANGES;
      if (!isExcused) throw new InvariantViolation(60, `node ${node.pid} has not kept ${what}`);
    };
    const dropped = changes.find((change) => change.dropped !== undefined);
    if (dropped !== undefined) fail(`the files of flush ${dropped.index} (${dropped.dropped})`);
    if (kept.length === 0) return;
    const { index, snapshotIdx, hasLaterLog } = this.#prng.pick(kept);
    const lastIdx = hasLaterLog ? Math.max(index, appliedIdx - 1) : index;
    const fromIdx = this.#prng.pick([snapshotIdx, index, this.#prng.int(snapshotIdx, lastIdx)]);
    // The node may have moved the flush to a later snapshot since its answer.
    const failUnlessMoved = (): void =>
      ask(node, { kind: 'keptFlushes' }, (answer) => {
        const now = answer.kind === 'keptFlushes' ? answer.record.kept : [];
        if (now.some((each) => each.index === index && each.snapshotIdx <= fromIdx))
          fail(`entry ${fromIdx} for flush ${index}`);
      });
    ask(node, { kind: 'logPage', fromIdx, toIdx: lastIdx + 1 }, (page) => {
      if (page.kind !== 'decidedLog' || fromIdx >= page.decidedIdx) return;
      if (checkPage(this.#world, page, { fromIdx, floorIdx: 0 }) === fromIdx)
        this.#world.queue.after(0, failUnlessMoved);
      else if (fromIdx < node.consensus.getCompactedIdx())
        this.#world.marks.hit('compacted log read for an undo');
    });
  }
}

function ask(
  node: SimulatedNode,
  body: RequestOf<'keptFlushes' | 'logPage'>,
  onAnswer: (answer: ServerReplyBody) => void,
): void {
  if (node.state !== 'running') return;
  const request = { id: 0, deadlineMs: DEADLINE_MS, body, commandBytes: undefined };
  node.handle((replica) => replica.submit({ reply: (_, answer) => onAnswer(answer) }, request));
}
