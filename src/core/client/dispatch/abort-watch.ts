interface Watched<Item> {
  readonly items: Set<Item>;
  readonly listener: () => void;
}

/**
 * Reports the items whose signal aborts. A signal gets one listener however many items share it,
 * and loses it with the last item, because a signal may live as long as the process.
 */
export class AbortWatch<Item> {
  readonly #watched = new Map<AbortSignal, Watched<Item>>();
  readonly #onAbort: (item: Item, signal: AbortSignal) => void;

  constructor(onAbort: (item: Item, signal: AbortSignal) => void) {
    this.#onAbort = onAbort;
  }

  add(item: Item, signal: AbortSignal): void {
    const { items } = this.#watched.get(signal) ?? this.#begin(signal);
    items.add(item);
  }

  remove(item: Item, signal: AbortSignal): void {
    const watched = this.#watched.get(signal);
    if (watched === undefined) return;
    watched.items.delete(item);
    if (watched.items.size > 0) return;
    this.#watched.delete(signal);
    signal.removeEventListener('abort', watched.listener);
  }

  #begin(signal: AbortSignal): Watched<Item> {
    const items = new Set<Item>();
    const listener = () => {
      // Newest first: ending an older call frees a session, which would send a waiting call.
      for (const item of [...items].toReversed()) this.#onAbort(item, signal);
    };
    const watched = { items, listener };
    signal.addEventListener('abort', listener);
    this.#watched.set(signal, watched);
    return watched;
  }
}
