/** The watches of one handle. Like `CallbackClient`, it uses callbacks and injected time only. */

import { isQuery } from '../callback-client.ts';
import type { Sender } from '../client.ts';
import { AbortWatch } from '../dispatch/abort-watch.ts';
import type { ClientPorts } from '../dispatch/connector.ts';
import { ReadIndex } from './read-index.ts';
import { SharedPolls } from './shared-polls.ts';
import {
  WatchStream,
  type WatchContext,
  type WatchHandlers,
  type WatchRequest,
} from './watch-stream.ts';

export class Watches {
  readonly #context: WatchContext;
  readonly #streams = new Set<WatchStream>();
  readonly #aborts = new AbortWatch<WatchStream>((stream) => stream.stop());

  /**
   * The sender for the handle's other calls. It holds a write back until the watches that were
   * opened before it have their starting point, so that those watches report it. Renewals and
   * releases of locks are not held back.
   */
  readonly sender: Sender;

  constructor(sender: Sender, ports: ClientPorts) {
    const readIndex = new ReadIndex(sender, ports);
    this.#context = { sender, ports, readIndex, sharedPolls: new SharedPolls(sender) };
    this.sender = {
      send: (request, options, settle) => {
        const mustWait = readIndex.isReading && !isQuery(request);
        const own = mustWait ? { ...options, gate: readIndex.afterReads } : options;
        sender.send(request, own, settle);
      },
      close: () => sender.close(),
    };
  }

  /** `ended` is called before this returns if the signal has aborted or the sender is closed. */
  open(request: WatchRequest, handlers: WatchHandlers, signal?: AbortSignal): WatchStream {
    const stream = new WatchStream(this.#context, request, {
      started: () => handlers.started(),
      events: (events) => handlers.events(events),
      ended: (error) => {
        this.#streams.delete(stream);
        if (signal !== undefined) this.#aborts.remove(stream, signal);
        handlers.ended(error);
      },
    });
    this.#streams.add(stream);
    if (signal !== undefined) this.#aborts.add(stream, signal);
    if (signal?.aborted === true) stream.stop();
    else stream.start();
    return stream;
  }

  stopAll(): void {
    for (const stream of this.#streams) stream.stop();
  }
}
