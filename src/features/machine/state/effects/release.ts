/** Calls the code of a user's machine. That code gets only copies of stored data. */

import { OmnikvError, reasonOf } from '../../../../core/base/errors.ts';
import {
  checkMachineData,
  type MachineReply,
} from '../../../../core/store/kv/operations/machine.ts';
import { decodeData, encodeData } from '../data-codec.ts';
import { fieldsOf } from '../machine-code.ts';
import { discardIfThenable, messageOf } from '../machine-state.ts';
import type { AnyMachine, ApplyContext } from '../machine.ts';
import { NotData } from '../../../../core/base/codec/tagged-json.ts';
import { failureOf } from '../thrown.ts';
import { deepCopy, isObject, type Fields } from './data.ts';
import { diff } from './patch-writer.ts';
import { applyPatch, NO_CHANGE, type Holder } from './patch.ts';

export interface Outcome {
  reply: MachineReply;
  patch: string;
}

export interface Call {
  readonly command: string;
  readonly context: ApplyContext;
}

export class Release {
  readonly machine: AnyMachine;
  /** The keys of this release's initial state. */
  readonly fields: readonly string[];
  /** The saved initial state. `initial()` runs once, because it may be random. */
  readonly #initial: unknown;

  /** Throws `OMNIKV_INVALID_MACHINE` if the initial state is unusable. */
  constructor(machine: AnyMachine) {
    this.machine = machine;
    const holder: Holder = {};
    applyPatch(
      holder,
      this.firstPatch(
        this.#create('initial', () => machine.initial()),
        [],
      ),
    );
    // `initial()` may return a frozen constant.
    this.#initial = deepCopy(holder.root, 'thawed');
    this.fields = fieldsOf(this.initial());
  }

  /** Returns a new copy of the initial state. */
  initial(): object {
    return this.#restore(this.#initial);
  }

  /** The patch that stores a state in an empty holder. Throws `OMNIKV_INVALID_MACHINE`. */
  firstPatch(state: object, fields: readonly string[]): string {
    try {
      const revision = this.machine.revision ?? 0;
      return diff({ root: this.save(state), fields: [...fields], revision }, {}, 'copy');
    } catch (cause) {
      throw this.#invalid(`has a state that cannot be saved: ${this.#reasonOf(cause)}`, cause);
    }
  }

  /** Throws whatever the machine's `save` throws. */
  save(state: object): unknown {
    return this.machine.save === undefined ? state : this.machine.save(state);
  }

  /** Returns a real copy of the stored state. Throws `OMNIKV_INVALID_MACHINE`. */
  restore(stored: Holder): object {
    return this.addNewFields(this.#restore(stored.root), stored);
  }

  newFields(stored: Holder): string[] {
    return this.fields.filter((field) => !stored.fields!.includes(field));
  }

  /** A field that only this release has gets its initial value, which a leader then stores. */
  addNewFields(state: object, stored: Holder): object {
    const added = this.newFields(stored);
    if (added.length === 0) return state;
    const initial = this.initial() as Fields;
    for (const field of added) {
      // `restore` may have computed the field from the old ones.
      if (Reflect.get(state, field) === undefined) Reflect.set(state, field, initial[field]);
    }
    return state;
  }

  /** Runs `apply`, and never throws. `onThrow` sees what `apply` threw. */
  apply(state: object, call: Call, onThrow?: (thrown: unknown) => void): MachineReply {
    const { index, nowMs, wallMs } = call.context;
    let [command, result]: unknown[] = [];
    try {
      command = decodeData(call.command);
    } catch (error) {
      return rejection(`the command cannot be decoded: ${reasonOf(error)}`).reply;
    }
    try {
      result = this.machine.apply(state, command, { index, nowMs, wallMs });
    } catch (thrown) {
      onThrow?.(thrown);
      return failureOf(thrown);
    }
    try {
      if (discardIfThenable(result))
        return rejection('apply returned a promise, but it must be synchronous').reply;
      const text = encodeData(result, 'effects');
      const violation = checkMachineData('result', text);
      return violation ? rejection(violation.message).reply : { kind: 'applied', result: text };
    } catch (error) {
      return rejection(error).reply;
    }
  }

  /** Compares a real copy with the stored state. Throws an error whose message is for the caller. */
  patchOf(state: object, stored: Holder): string {
    try {
      const fields = [...stored.fields!, ...this.newFields(stored)];
      const revision = this.machine.revision ?? 0;
      const origin = this.machine.save === undefined ? 'copy' : 'saved';
      return diff({ root: this.save(state), fields, revision }, stored, origin);
    } catch (cause) {
      const what = cause instanceof NotData ? '' : 'the state cannot be saved: ';
      throw new Error(`the command had no effect, because ${what}${this.#reasonOf(cause)}`, {
        cause,
      });
    }
  }

  /** Runs a command on a new real copy, in time proportional to the state. This never throws. */
  runOnCopy(stored: Holder, call: Call): Outcome {
    try {
      return this.runOn(this.restore(stored), stored, call);
    } catch (error) {
      return rejection(error);
    }
  }

  /** Runs a command on a real copy that equals the stored state. Throws like `patchOf`. */
  runOn(state: object, stored: Holder, call: Call): Outcome {
    const reply = this.apply(state, call);
    return { reply, patch: reply.kind === 'applied' ? this.patchOf(state, stored) : NO_CHANGE };
  }

  #restore(saved: unknown): object {
    const { machine } = this;
    const copy = deepCopy(saved, 'user');
    return this.#create('restore', () => (machine.restore ? machine.restore(copy) : copy));
  }

  #create(name: 'initial' | 'restore', create: () => unknown): object {
    let state: unknown;
    try {
      state = create();
    } catch (cause) {
      throw this.#invalid(`threw in ${name}(): ${messageOf(cause)}`, cause);
    }
    if (isObject(state)) return state;
    const found = state === null ? 'null' : typeof state;
    throw this.#invalid(
      `got ${found} from ${name}(). The state must be an object, such as { count: 0 }, because apply changes it in place`,
    );
  }

  #reasonOf(cause: unknown): string {
    const root = this.machine.save === undefined ? 'state' : 'save(state)';
    return cause instanceof NotData ? cause.describe(root) : messageOf(cause);
  }

  #invalid(what: string, cause?: unknown): OmnikvError {
    const message = `machine ${this.machine.name} ${what}`;
    return new OmnikvError('OMNIKV_INVALID_MACHINE', message, { cause });
  }
}

/** The outcome of a command that omnikv rejects, for a message or an error. */
export function rejection(reason: unknown): Outcome {
  return { reply: { kind: 'threw', message: messageOf(reason) }, patch: NO_CHANGE };
}
