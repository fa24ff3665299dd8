/**
 * Writers show whether a node accepts writes. Each writer is bound to one node, and increments its
 * own key five times per second.
 *
 * The client's error tells whether a write was rejected or has an unknown outcome (C4). The keys
 * are stored among the user's data, so a stopped writer's key is deleted, with retries until that
 * succeeds.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import { expectReply, type Client } from '../../core/client/index.ts';
import { OmnikvError, UnknownOutcomeError } from '../../core/base/errors.ts';
import type { WriterOutcome, WriterStatus } from './api-types.ts';

const PERIOD_MS = 200;
/** Also limits a writer to `DEADLINE_MS / PERIOD_MS` writes in flight. */
const DEADLINE_MS = 1_000;
const KEPT_OUTCOMES = 30;
const RETRY_MS = 1_000;

export type WritingClient = Pick<Client, 'send' | 'close'>;

export interface WritersOptions {
  /** Opens a client that uses only `node`, or the whole cluster if `node` is undefined. */
  readonly connect: (node: number | undefined) => WritingClient;
  /** Reports the nodes whose keys may exist. It is called before a new key is written. */
  readonly onKeys: (nodes: readonly number[]) => void;
  /** The nodes whose keys an earlier run did not delete. */
  readonly left: readonly number[];
}

export function writerKey(node: number): string {
  return `omnikv.dashboard/${node}`;
}

/** `left` means that the writer has stopped and its key still exists. */
type KeyState = 'written' | 'left' | 'beingRemoved';

export class Writers {
  readonly #options: WritersOptions;
  readonly #writers = new Map<number, Writer>();
  /** The state of each writer's key, by node id. */
  readonly #keys: Map<number, KeyState>;
  #cleaning: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: WritersOptions) {
    this.#options = options;
    this.#keys = new Map(options.left.map((node) => [node, 'left']));
    this.#clean();
  }

  get statuses(): readonly WriterStatus[] {
    const writers = [...this.#writers].sort(([a], [b]) => a - b);
    return writers.map(([node, { outcomes }]) => ({ node, outcomes }));
  }

  /** Runs writers at exactly these nodes. Resolves when all other writers have stopped. */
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
    // A concurrent call may have restarted one of these writers.
    const ended = stopped.filter(([node]) => !this.#writers.has(node));
    for (const [node] of ended) this.#keys.set(node, 'left');
    this.#clean();
  }

  /** Stops all writers. Returns the keys that could not be deleted within `timeoutMs`. */
  async close(timeoutMs: number): Promise<readonly string[]> {
    await this.set([]);
    this.#isClosed = true;
    const waited = new AbortController();
    const timeout = sleep(timeoutMs, undefined, waited).catch(() => undefined);
    await Promise.race([this.#cleaning, timeout]);
    waited.abort();
    return [...this.#keys.keys()].map(writerKey);
  }

  /**
   * Deletes the keys of stopped writers in the background. Retry timers do not keep the process
   * alive.
   */
  #clean(): void {
    if (this.#cleaning !== undefined || this.#keysThatAre('left').length === 0) return;
    this.#cleaning = this.#removeKeys()
      // No caller waits for this. Keys that remain are reported by `close`, and a record that
      // `onKeys` could not update only makes the next run delete a missing key.
      .catch(() => undefined)
      .finally(() => (this.#cleaning = undefined));
  }

  async #removeKeys(): Promise<void> {
    const client = this.#options.connect(undefined);
    try {
      for (;;) {
        const nodes = this.#keysThatAre('left');
        if (nodes.length === 0) break;
        for (const node of nodes) this.#keys.set(node, 'beingRemoved');
        const areGone = await isDone(
          client.send({ kind: 'delete', keys: nodes.map(writerKey) }, { deadlineMs: DEADLINE_MS }),
        );
        // A writer that restarted during the delete changed its key's state, and is skipped.
        for (const node of this.#keysThatAre('beingRemoved')) {
          if (areGone) this.#keys.delete(node);
          else this.#keys.set(node, 'left');
        }
        if (areGone) this.#options.onKeys([...this.#keys.keys()]);
        else await sleep(RETRY_MS, undefined, { ref: false });
      }
    } finally {
      client.close();
    }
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
  /** Resolves when the latest write has finished. The chain records outcomes in send order. */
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
