/**
 * The scenes of the last ten minutes, already serialized as JSON. A scene is the result of one poll
 * of the cluster, from which the dashboard's page draws one frame.
 *
 * Every scene of the last minute is kept. Older scenes are thinned to one per second, plus those
 * with events. Above 16 MiB, the oldest scenes are dropped.
 */

import type { Scene } from './scene.ts';

const FULL_DETAIL_MS = 60_000;
const KEPT_MS = 600_000;
const MAX_LENGTH = 16 * 1024 * 1024;

interface KeptScene {
  readonly seq: number;
  readonly atMs: number;
  readonly hasEvent: boolean;
  readonly json: string;
}

export class Timeline {
  /** Both lists are sorted oldest first, and `#recent` continues where `#older` ends. */
  readonly #older: KeptScene[] = [];
  readonly #recent: KeptScene[] = [];
  readonly #maxLength: number;
  /** The total length of the JSON. Scenes contain no user data, so a character takes one byte. */
  #length = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(maxLength = MAX_LENGTH) {
    this.#maxLength = maxLength;
  }

  add(scene: Scene): void {
    const { seq, atMs, events } = scene;
    const json = JSON.stringify(scene);
    this.#recent.push({ seq, atMs, hasEvent: events.length > 0, json });
    this.#length += json.length;
    while (isBefore(this.#recent[0], atMs - FULL_DETAIL_MS)) this.#thinOut();
    while (isBefore(this.#older[0], atMs - KEPT_MS)) this.#forgetOldest();
    while (this.#length > this.#maxLength && this.#recent.length > 1) this.#forgetOldest();
    for (const go of this.#waiting.splice(0)) go();
  }

  /**
   * Resolves at once if a scene newer than `seq` exists, otherwise when the next scene is added.
   */
  async waitBeyond(seq: number): Promise<void> {
    const last = this.#recent.at(-1)?.seq ?? 0;
    if (last <= seq) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  /** Returns the JSON of all scenes newer than `seq`, oldest first. */
  after(seq: number): readonly string[] {
    const isNewer = (scene: KeptScene) => scene.seq > seq;
    const newer = [...this.#older.filter(isNewer), ...this.#recent.filter(isNewer)];
    return newer.map(({ json }) => json);
  }

  #thinOut(): void {
    const scene = this.#recent.shift()!;
    const last = this.#older.at(-1);
    const isFirstOfSecond = last === undefined || secondOf(last) !== secondOf(scene);
    if (isFirstOfSecond || scene.hasEvent) this.#older.push(scene);
    else this.#length -= scene.json.length;
  }

  #forgetOldest(): void {
    const oldest = this.#older.shift() ?? this.#recent.shift();
    this.#length -= oldest?.json.length ?? 0;
  }
}

function isBefore(scene: KeptScene | undefined, atMs: number): boolean {
  return scene !== undefined && scene.atMs < atMs;
}

function secondOf({ atMs }: KeptScene): number {
  return Math.floor(atMs / 1_000);
}
