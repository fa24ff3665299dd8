/**
 * A scene and the moves made in it. The protocol is deterministic, so a change to the past is a new
 * run that repeats the earlier moves.
 */

import { Cluster } from './cluster.ts';
import { demand, MAX_STEPS, STEP, type Move } from './moves.ts';
import type { Scene } from './scenes.ts';
import type { State } from './state.ts';

export interface Frame extends State {
  /** A number is the index of a chapter. The part is `free` once the user has taken over. */
  readonly part: 'intro' | number | 'outcome' | 'free';
}

export class Run {
  readonly scene: Scene;
  /** `frames[n]` shows the cluster after the first n moves. */
  readonly frames: Frame[];
  readonly moves: Move[] = [];
  readonly #cluster: Cluster;
  #script: Iterator<Frame, undefined> | undefined;

  /** Plays the moves, and then the rest of the scene unless one of them took over. */
  constructor(scene: Scene, moves: readonly Move[] = []) {
    this.scene = scene;
    this.#cluster = new Cluster(scene.size);
    while (scene.hasLeader && !this.#cluster.state.isIdle) this.#cluster.step();
    const sentence =
      'Press Next to take one step, or Play to watch. Select a server or a message to inspect it.';
    this.frames = [{ ...this.#cluster.state, sentence, isIdle: false, part: 'intro' }];
    if (scene.chapters.length > 0) this.#script = script(scene, this.#cluster);
    for (const move of moves) this.#play(move);
    while (this.#script !== undefined && this.moves.length < MAX_STEPS) this.#play(STEP);
  }

  /** Returns the run in which `move` follows frame `at`. Throws a MoveError if it cannot. */
  after(at: number, move: Move): Run {
    if (at === this.moves.length) this.#play(move);
    else if (move.kind !== 'step') return new Run(this.scene, [...this.moves.slice(0, at), move]);
    return this;
  }

  #play(move: Move): void {
    const limit = `A run can have at most ${MAX_STEPS} steps. Go back, or choose a scene.`;
    demand(this.moves.length < MAX_STEPS, limit);
    const frame = this.#frameAfter(move);
    if (frame.part === 'outcome' || frame.part === 'free') this.#script = undefined;
    this.frames.push(frame);
    this.moves.push(move);
  }

  #frameAfter(move: Move): Frame {
    const { part } = this.frames.at(-1)!;
    if (move.kind === 'step')
      return this.#script?.next().value ?? { ...this.#cluster.step(), part };
    return { ...this.#cluster.act(move), part: move.kind === 'heartbeats' ? part : 'free' };
  }
}

function* script({ chapters }: Scene, cluster: Cluster): Generator<Frame, undefined> {
  for (const [part, { actions = [], until }] of chapters.entries()) {
    for (const action of actions) {
      yield { ...cluster.act(typeof action === 'function' ? action(cluster.state) : action), part };
    }
    while (until?.(cluster.state) === false) yield { ...cluster.step(), part };
  }
  const sentence = 'The scene is over. You can go on by yourself from here.';
  const packets = cluster.state.packets.filter(({ fate }) => fate === 'flying' || fate === 'held');
  yield { ...cluster.state, sentence, packets, actor: undefined, part: 'outcome' };
}
