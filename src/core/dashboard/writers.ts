/**
 * Writers that show whether one can write at a node: five increments a second of a key of their own, each
 * writer bound to one node and asking no other.
 *
 * The client's errors say how each one ended (C4). They write to real data, so their keys go with them: if
 * the cluster cannot remove one now, it is tried again until it can.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import { expectReply, type Client } from '../client/index.js';
import { OmnikvError, UnknownOutcomeError } from '../errors.js';
import type { WriterOutcome, WriterPicture } from './scene.js';

const PERIOD_MS = 200;
/** No longer than that is a write in flight: so many of a writer's are at once. */
const DEADLINE_MS = 1_000;
const KEPT_OUTCOMES = 30;
const RETRY_MS = 1_000;

export type WritingClient = Pick<Client, 'send' | 'close'>;

export interface WritersOptions {
  /** A client that knows one node alone; of the whole cluster if none is named. */
  readonly connect: (node: number | undefined) => WritingClient;
  /** The nodes whose keys may be in the cluster from now on, before the first is written. */
  readonly onKeys: (nodes: readonly number[]) => void;
  /** Whose keys an earlier run has left behind. */
  readonly left: readonly number[];
}

export function writerKey(node: number): string {
  return `omnikv.dashboard/${node}`;
}

/** `left`: its writer has stopped, and the key is still there. */
type KeyState = 'written' | 'left' | 'beingRemoved';

export class Writers {
  readonly #options: WritersOptions;
  readonly #writers = new Map<number, Writer>();
  /** By node. */
  readonly #keys: Map<number, KeyState>;
  #cleaning: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: WritersOptions) {
    this.#options = options;
    this.#keys = new Map(options.left.map((node) => [node, 'left']));
    this.#clean();
  }

  get pictures(): readonly WriterPicture[] {
    const writers = [...this.#writers].sort(([a], [b]) => a - b);
    return writers.map(([node, { outcomes }]) => ({ node, outcomes }));
  }

  /** From now on there are writers at exactly these nodes. Ends when the others have. */
  async set(nodes: readonly number[]): Promise<void> {
    if (this.#isClosed) return;
    const started = nodes.filter((node) => !this.#writers.has(node));
    const stopped = [...this.#writers].filter(([node]) => !nodes.includes(node));
    for (const node of started) this.#keys.set(node, 'written');
    if (started.length > 0) this.#options.onKeys([...this.#keys.keys()]);
    for (const node of started) {
      this.#writers.set(node, new Writer(this.#options.connect(node), writerKey(node)));
    }
    for (const [node] of stopped) this.#writers.delete(node);
    await Promise.all(stopped.map(([, writer]) => writer.stop()));
    // Somebody may have started one there again.
    const ended = stopped.filter(([node]) => !this.#writers.has(node));
    for (const [node] of ended) this.#keys.set(node, 'left');
    this.#clean();
  }

  /** Gives the keys that could not be removed within `patienceMs`. */
  async close(patienceMs: number): Promise<readonly string[]> {
    await this.set([]);
    this.#isClosed = true;
    const waited = new AbortController();
    const patience = sleep(patienceMs, undefined, waited).catch(() => undefined);
    await Promise.race([this.#cleaning, patience]);
    waited.abort();
    return [...this.#keys.keys()].map(writerKey);
  }

  /** Until nothing is left; it keeps no process alive. */
  #clean(): void {
    if (this.#cleaning !== undefined || this.#keysThatAre('left').length === 0) return;
    this.#cleaning = this.#removeKeys().finally(() => {
      this.#cleaning = undefined;
    });
  }

  async #removeKeys(): Promise<void> {
    const client = this.#options.connect(undefined);
    for (;;) {
      const nodes = this.#keysThatAre('left');
      if (nodes.length === 0) break;
      for (const node of nodes) this.#keys.set(node, 'beingRemoved');
      const areGone = await isDone(
        client.send({ kind: 'delete', keys: nodes.map(writerKey) }, { deadlineMs: DEADLINE_MS }),
      );
      // A writer that was started meanwhile has its key again.
      for (const node of this.#keysThatAre('beingRemoved')) {
        if (areGone) this.#keys.delete(node);
        else this.#keys.set(node, 'left');
      }
      if (areGone) this.#options.onKeys([...this.#keys.keys()]);
      else await sleep(RETRY_MS, undefined, { ref: false });
    }
    client.close();
  }

  #keysThatAre(wanted: KeyState): readonly number[] {
    return [...this.#keys].filter(([, state]) => state === wanted).map(([node]) => node);
  }
}

async function isDone(change: Promise<unknown>): Promise<boolean> {
  try {
    await change;
    return true;
  } catch (error) {
    if (error instanceof OmnikvError) return false;
    throw error;
  }
}

class Writer {
  readonly #client: WritingClient;
  readonly #key: string;
  readonly #timer: NodeJS.Timeout;
  #outcomes: readonly WriterOutcome[] = [];
  /** Ends with the last write that was begun. They are told in their order. */
  #written: Promise<void> = Promise.resolve();

  constructor(client: WritingClient, key: string) {
    this.#client = client;
    this.#key = key;
    this.#timer = setInterval(() => this.#write(), PERIOD_MS);
    this.#write();
  }

  get outcomes(): readonly WriterOutcome[] {
    return this.#outcomes;
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await this.#written;
    this.#client.close();
  }

  #write(): void {
    const outcome = this.#increment();
    const before = this.#written;
    this.#written = (async () => {
      await before;
      this.#outcomes = [...this.#outcomes, await outcome].slice(-KEPT_OUTCOMES);
    })();
  }

  async #increment(): Promise<WriterOutcome> {
    try {
      const key = this.#key;
      const reply = await this.#client.send(
        { kind: 'increment', key, by: 1n },
        { deadlineMs: DEADLINE_MS },
      );
      expectReply(reply, 'number', key);
      return 'done';
    } catch (error) {
      if (error instanceof UnknownOutcomeError) return 'unknown';
      if (error instanceof OmnikvError) return 'refused';
      throw error;
    }
  }
}
