/** A leader's dry run and a follower, connected by nothing but patches. */

import { decodeData, encodeData } from '../../../../../src/features/machine/state/data-codec.ts';
import { EffectState } from '../../../../../src/features/machine/state/effects/effect-state.ts';
import type { AnyMachine, Machine } from '../../../../../src/features/machine/state/machine.ts';

export type Effect = ReturnType<EffectState['run']>;

export class Nodes<State extends object> {
  readonly follower: EffectState;
  leader: EffectState;
  readonly #machine: AnyMachine;
  #index = 0;

  /** `encoded` is a snapshot to start from. */
  constructor(
    machine: Omit<Machine<State, never, unknown, never>, 'name' | 'save'> & {
      save?(state: State): unknown;
    },
    encoded?: string,
  ) {
    this.#machine = { name: 'test/1', ...machine } as AnyMachine;
    this.follower = new EffectState(this.#machine);
    this.follower.apply(encoded ?? this.follower.firstPatch());
    this.leader = this.follower.copy();
  }

  get state(): State {
    return this.follower.current as State;
  }

  /** Runs the commands as one batch. */
  run(...commands: unknown[]): Effect[] {
    const effects = commands.map((command) => {
      const index = ++this.#index;
      const context = { index, nowMs: index * 1_000, wallMs: 0 };
      return this.leader.run(encodeData(command, 'effects'), context);
    });
    this.leader.settle();
    for (const { patch } of effects) this.follower.apply(patch);
    return effects;
  }

  /** Returns the result, or throws the message. */
  submit(command?: unknown): unknown {
    const { reply } = this.run(command)[0]!;
    if (reply.kind !== 'applied') throw new Error(reply.message);
    return decodeData(reply.result);
  }

  /** A node that has loaded the follower's snapshot. */
  restarted(): EffectState {
    const state = new EffectState(this.#machine);
    state.apply(this.follower.encode());
    return state;
  }
}

/** Nodes whose commands are functions of the test. */
export function scripted<State extends object>(initial: () => State) {
  const scripts: ((state: State) => unknown)[] = [];
  const nodes = new Nodes({ initial, apply: (state, at: number) => scripts[at]!(state) });
  return {
    nodes,
    submit: (script: (state: State) => unknown) => nodes.submit(scripts.push(script) - 1),
    batch: (...batch: ((state: State) => unknown)[]) =>
      nodes.run(...batch.map((script) => scripts.push(script) - 1)),
  };
}
