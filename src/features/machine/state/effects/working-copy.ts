/**
 * The copy of a plain state on which the leader runs `apply`. It lasts between commands, and shares no
 * object with the stored state. After each command it is made equal to the stored state again, in time
 * that depends on what the command has used.
 */

import { classOf, hasHoles } from '../../../../core/base/codec/tagged-json.ts';
import { LEAVES } from '../leaves.ts';
import { LossCheck } from '../loss-check.ts';
import { convertChildren, create, isCollection, isObject, lock, locks, put } from './data.ts';
import { remove, shallowCopy, type Collection } from './data.ts';
import { differsFromShadow, startRecording, withoutMethods } from './draft-collection.ts';
import { proxyOf } from './draft-proxy.ts';
import { Draft, draftsByView, type DraftOwner } from './draft.ts';
import { Locator } from './locator.ts';
import { PatchWriter } from './patch-writer.ts';
import type { Holder, Step } from './patch.ts';

/** A collection up to this size is compared after each command that reaches it. */
const MAX_COMPARED_SIZE = 32;
/** A batch may audit this many entries of each collection, so a larger one waits for several batches. */
const AUDITED_ENTRIES_PER_BATCH = 32_768;
/** The audit of a real child costs about as much as that of this many entries. */
const REAL_CHILD_COST = 64;

export class WorkingCopy implements DraftOwner {
  /** Set after a change that cannot be taken back, such as `Object.freeze`. The copy is then unusable. */
  isSpoiled = false;
  /** Once an audit has found a write, every collection is compared after each command. */
  trustsMethods: boolean;
  readonly #root: Draft;
  readonly #drafts = new WeakMap<object, Draft>();
  /** The new drafts, whose targets still have stored objects as children. */
  readonly #unfilled: Draft[] = [];
  #commandNumber = 0;
  /** The number of the last command that was an audit. */
  #auditNumber = -1;
  #used: Draft[] = [];
  readonly #iterated = new Set<Draft>();
  /** The recording collections that were used since their audit, and the batches that each must still wait. */
  readonly #unaudited = new Set<Draft>();
  readonly #auditDelays = new WeakMap<Draft, number>();

  /** Takes time in proportion to the size of the state. */
  constructor(stored: Holder, trustsMethods: boolean) {
    this.trustsMethods = trustsMethods;
    this.#root = this.#add(stored);
    this.#fillNew();
  }

  /** Starts a command, which `commit` or `undo` must end. */
  begin(): Holder {
    // `apply` may have kept a draft, and written to it from a timer.
    if (this.#used.length > 0) this.undo();
    this.enter(this.#root);
    return this.#root.view;
  }

  enter(draft: Draft): void {
    if (draft.usedIn === this.#commandNumber) return;
    draft.usedIn = this.#commandNumber;
    this.#used.push(draft);
  }

  reach(value: unknown, parent: Draft, key: unknown): void {
    const draft = isObject(value) ? this.#draftOf(value) : undefined;
    if (draft === undefined) return;
    this.enter(parent);
    if (draft.usedIn === this.#commandNumber) return;
    this.enter(draft);
    draft.parent = parent;
    draft.key = key;
  }

  reachChildren(draft: Draft): void {
    this.enter(draft);
    if (draft.hasRealChild) this.#iterated.add(draft);
  }

  toStored(value: unknown): unknown {
    return isObject(value) ? (this.#draftOf(value)?.stored ?? value) : value;
  }

  toView(stored: unknown, parent: Draft, key?: unknown): unknown {
    if (!isObject(stored)) return stored;
    const draft = this.#drafts.get(stored) ?? this.#add(stored);
    draft.parent = parent;
    draft.key = key;
    parent.traps?.watchReads();
    parent.hasRealChild ||= draft.isReal;
    return draft.view;
  }

  /** Returns the patch for what the command has changed. Throws `NotData`. */
  toPatch(): string {
    const locator = new Locator(this.#root, (stored) => this.#drafts.get(stored)!);
    const writer = new PatchWriter({
      storedOf: (value) => this.#draftOf(value)?.stored,
      placeOf: (value) => {
        const draft = this.#draftOf(value);
        return draft && locator.placeOf(draft);
      },
      contentOf,
      viewsOf: (stored) => {
        const { changes, target } = this.#drafts.get(stored)!;
        return changes === undefined ? (target as unknown[]) : changes.before;
      },
    });
    for (const draft of this.#findChanged()) {
      const place = locator.placeOf(draft);
      // No patch can follow a change outside the state, so `commit` must fill that draft again.
      if (place === undefined) draft.noteAnything();
      else if (draft.needsComparison) writer.compare(contentOf(draft.view), place);
      else draft.write(writer, place);
    }
    return writer.finish();
  }

  /**
   * Follows the patch from `toPatch`, which the stored state has applied as `steps`. This replaces the
   * objects that the command has created, to which `apply` may still have references, with drafts.
   */
  commit(steps: readonly Step[]): void {
    this.#end(() => {
      for (const { edits, objects, decode } of steps) {
        const drafts = edits.map((edit) => this.#drafts.get(objects[edit[1]]!));
        edits.forEach((edit, at) => drafts[at]?.follow(edit, decode));
      }
      for (const draft of this.#used) if (draft.changes?.isWhole === true) this.#refill(draft);
    });
  }

  /** Prepares for `commit`. It must run before the stored state changes. */
  rewind(): void {
    for (const draft of this.#used) if (draft.changes && !draft.needsComparison) draft.rewind();
  }

  undo(): void {
    this.#end(() => {
      for (const draft of this.#findChanged()) if (!draft.undo()) this.#refill(draft);
    });
  }

  /**
   * Looks for writes to large collections that no method has recorded. If there may be some, this
   * returns true and starts a command that consists of them.
   */
  beginAudit(): boolean {
    const due = [...this.#unaudited].filter((draft) => this.#isAuditDue(draft));
    for (const draft of due) this.#unaudited.delete(draft);
    const differing = due.filter(differsFromShadow);
    if (differing.length === 0 && !due.some((draft) => draft.hasRealChild)) return false;
    this.begin();
    this.#auditNumber = this.#commandNumber;
    for (const draft of due) this.reachChildren(draft);
    for (const draft of differing) draft.noteAnything();
    return true;
  }

  #isAuditDue(draft: Draft): boolean {
    const delay = this.#auditDelays.get(draft) ?? 0;
    const cost = draft.shadow!.size * (draft.hasRealChild ? REAL_CHILD_COST : 1);
    this.#auditDelays.set(
      draft,
      delay > 0 ? delay - 1 : Math.floor(cost / AUDITED_ENTRIES_PER_BATCH),
    );
    return delay === 0;
  }

  #draftOf(view: object): Draft | undefined {
    const draft = draftsByView.get(view);
    return draft?.owner === this ? draft : undefined;
  }

  /** Compares the real objects that the command may have obtained. The list grows meanwhile. */
  #findChanged(): Draft[] {
    for (const draft of this.#used) {
      if (!draft.isReal) continue;
      const isRecording = draft.shadow !== undefined && this.trustsMethods;
      if (isRecording && this.#commandNumber !== this.#auditNumber) this.#unaudited.add(draft);
      if (draft.hasRealChild && (!isRecording || this.#iterated.has(draft))) {
        for (const [key, child] of (draft.stored as Collection).entries()) {
          if (isObject(key)) this.enter(this.#drafts.get(key)!);
          if (isObject(child)) this.enter(this.#drafts.get(child)!);
        }
      }
      if (draft.mayHaveUnrecordedChange(this.trustsMethods)) draft.noteAnything();
    }
    return this.#used.filter((draft) => draft.changes !== undefined);
  }

  #end(restore: () => void): void {
    try {
      restore();
      this.#fillNew();
    } catch {
      // The command has locked a target, or transferred its memory.
      this.isSpoiled = true;
    }
    for (const draft of this.#used) draft.changes = undefined;
    this.#used = [];
    if (this.#iterated.size > 0) this.#iterated.clear();
    this.#commandNumber += 1;
  }

  #add(stored: object): Draft {
    const kind = classOf(stored);
    const target = isCollection(kind) ? create(kind) : shallowCopy(stored, kind);
    const draft = new Draft(this, stored, kind, target);
    if (!isCollection(kind) && !LEAVES.has(kind)) draft.view = proxyOf(draft);
    this.#drafts.set(stored, draft);
    draftsByView.set(draft.view, draft);
    this.#unfilled.push(draft);
    return draft;
  }

  #fillNew(): void {
    for (let draft; (draft = this.#unfilled.pop());) {
      this.#fill(draft);
      lock(draft.target, locks.get(draft.stored));
    }
  }

  #fill(draft: Draft): void {
    const { stored, kind, target } = draft;
    convertChildren(stored, kind, target, (child, key) => this.toView(child, draft, key));
    if (!isCollection(kind)) return;
    if (draft.shadow !== undefined || (stored as Collection).size > MAX_COMPARED_SIZE)
      startRecording(draft);
  }

  /** Gives a target the stored content again. Throws if that is impossible. */
  #refill(draft: Draft): void {
    const { stored, kind, target } = draft;
    if (isCollection(kind)) (stored as Collection).clear.call(target);
    else if (draft.isReal) draft.resetLeaf();
    else {
      if (!Object.isExtensible(target) || classOf(target) !== kind)
        throw new TypeError('the target cannot be filled again');
      if (draft.changes!.isReshaped) new LossCheck().inspect(target, kind);
      copyProperties(stored, target);
      draft.isSparse = Array.isArray(stored) && hasHoles(stored);
    }
    this.#fill(draft);
    if (draft.isReal && !draft.hasItsShape) this.isSpoiled = true;
  }
}

function contentOf(value: object): object {
  const draft = draftsByView.get(value);
  if (draft === undefined) return value;
  return draft.shadow === undefined ? draft.target : withoutMethods(draft);
}

function copyProperties(source: object, target: object): void {
  if (Array.isArray(target)) {
    const items = source as unknown[];
    target.length = 0;
    target.length = items.length;
    // The length of an array with holes may be billions.
    if (hasHoles(items)) Object.assign(target, items);
    else for (let at = 0; at < items.length; at++) target[at] = items[at];
    return;
  }
  for (const key of Object.keys(target)) remove(target, key);
  for (const [key, value] of Object.entries(source)) put(target, key, value);
}
