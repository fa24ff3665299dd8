/** MONITOR, which shows the commands that arrive at this gateway. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { CommandError } from '../../engine/model/errors.ts';
import { epochMs } from '../../../../core/base/platform/node/real-time.ts';
import type { Scheduler } from '../../../../core/base/platform/ports/index.ts';
import type { Caller, Shown } from '../model/connection.ts';
import { OK_BYTES } from '../model/encode-reply.ts';

export interface Monitor {
  readonly user: number;
  /** Writes bytes that answer no command, which `flush` sends. */
  pushBytes(bytes: ByteString): void;
  flush(): void;
}

/** Every command is copied for each monitor, on the event loop that all users share. */
const MAX_MONITORS_OF_USER = 16;
const MAX_LINE_BYTES = 16 * 1_024;
const ESCAPES: Readonly<Record<string, string>> = {
  '"': '\\"',
  '\\': '\\\\',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\x07': '\\a',
  '\b': '\\b',
};

export class Monitors {
  readonly #scheduler: Scheduler;
  /** The monitors of each user. */
  readonly #byUser = new Map<number, Set<Monitor>>();
  readonly #unflushed = new Set<Monitor>();

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  has(monitor: Monitor): boolean {
    return this.#byUser.get(monitor.user)?.has(monitor) === true;
  }

  /** Writes the reply itself, so that no line can precede it. */
  add(monitor: Monitor): void {
    const monitors = this.#byUser.get(monitor.user) ?? new Set();
    if (monitors.size >= MAX_MONITORS_OF_USER && !monitors.has(monitor)) {
      throw new CommandError(
        `ERR omnikv allows at most ${MAX_MONITORS_OF_USER} monitors for each user`,
      );
    }
    this.#byUser.set(monitor.user, monitors.add(monitor));
    this.#push(monitor, OK_BYTES);
  }

  /** Call this before the monitor's user changes. */
  remove(monitor: Monitor): void {
    const monitors = this.#byUser.get(monitor.user);
    monitors?.delete(monitor);
    if (monitors?.size === 0) this.#byUser.delete(monitor.user);
  }

  watches(user: number): boolean {
    return this.#byUser.size > 0 && (this.#byUser.has(0) || this.#byUser.has(user));
  }

  /** A user sees only its own commands. A client with the gateway's rights sees all (G39). */
  show(
    client: Omit<Caller, 'protocol'> & { readonly address: ByteString },
    command: Pick<Shown, 'redact'>,
    args: Arguments,
  ): void {
    if (!this.watches(client.user)) return;
    const own = client.user === 0 ? undefined : this.#byUser.get(client.user);
    const monitors = [...(this.#byUser.get(0) ?? []), ...(own ?? [])];
    const shown = command.redact === undefined ? args : command.redact(args);
    if (shown === undefined) return;
    const time = (epochMs() / 1_000).toFixed(3);
    const line = `+${time}000 [${client.db} ${addressOf(client.address)}] ${quoteAll(shown)}\r\n`;
    for (const monitor of monitors) this.#push(monitor, line);
  }

  #push(monitor: Monitor, bytes: ByteString): void {
    if (this.#unflushed.size === 0) this.#scheduler.defer(this.#flush);
    this.#unflushed.add(monitor);
    monitor.pushBytes(bytes);
  }

  readonly #flush = (): void => {
    const monitors = [...this.#unflushed];
    this.#unflushed.clear();
    for (const monitor of monitors) monitor.flush();
  };
}

/** Redis names a client of its Unix socket by `unix:` and the path. */
function addressOf(address: ByteString): ByteString {
  return address.includes('/') ? `unix:${address.replace(/:0$/, '')}` : address;
}

function quoteAll(args: Arguments): ByteString {
  const words: ByteString[] = [];
  let leftBytes = MAX_LINE_BYTES;
  for (const bytes of args) {
    if (leftBytes <= 0) {
      words.push(`"... (${args.length - words.length} more arguments)"`);
      break;
    }
    const rest = bytes.length > leftBytes ? `... (${bytes.length - leftBytes} more bytes)` : '';
    words.push(`"${bytes.slice(0, leftBytes).replace(/["\\]|[^ -~]/g, escape)}${rest}"`);
    leftBytes -= bytes.length + 3;
  }
  return words.join(' ');
}

function escape(byte: string): string {
  return ESCAPES[byte] ?? `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`;
}
