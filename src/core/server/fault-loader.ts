/**
 * Brings the faults of `run/links.json` to the node's links: at start, and whenever a command says so.
 *
 * The file holds the faults of the whole cluster, each with an end in wall-clock time. The links
 * take their own, with the time that is left. A counter says when connections are to be reset; what
 * it counted before the start is history. A file that cannot be read is logged and changes nothing:
 * the fault laboratory must never end a node.
 */

import { readLinksFile, type LinksFile } from '../config/links-file.js';
import type { FileSystem, Logger } from '../platform/ports/index.js';
import type { PeerLinks } from '../transport/peer-links.js';

export interface FaultLoaderOptions {
  readonly pid: number;
  /** Of `run/links.json`. */
  readonly path: string;
  readonly fileSystem: FileSystem;
  readonly links: Pick<PeerLinks, 'setFaults' | 'reset'>;
  readonly logger: Logger;
  /** The wall clock, which the commands share. */
  readonly epochMs: () => number;
}

export class FaultLoader {
  readonly #options: FaultLoaderOptions;
  /** By peer; undefined before the first reading. */
  #resetCounts: ReadonlyMap<number, number> | undefined;

  constructor(options: FaultLoaderOptions) {
    this.#options = options;
  }

  reload(): void {
    const { pid, path, fileSystem, links, logger, epochMs } = this.#options;
    let file: LinksFile;
    try {
      file = readLinksFile({ fileSystem, path });
    } catch (error) {
      logger.warn('links-file-unreadable', { path, error: String(error) });
      return;
    }
    const nowMs = epochMs();
    const faults = file.faults.map(({ from, to, fault, expiresAtEpochMs }) => {
      const remainingMs = expiresAtEpochMs === undefined ? undefined : expiresAtEpochMs - nowMs;
      return { from, to, fault, remainingMs };
    });
    links.setFaults(faults);
    const own = faults.filter(({ from, to }) => from === pid || to === pid);
    const isFirst = this.#resetCounts === undefined;
    if (!isFirst || own.length > 0) {
      const sent = own.filter(({ from, remainingMs = 1 }) => from === pid && remainingMs > 0);
      const cuts = sent.filter(({ fault }) => fault.isCut);
      const shaped = sent.filter(({ fault }) => !fault.isCut);
      logger.info(isFirst ? 'link-faults-found' : 'link-faults', {
        faults: own.map(nameOf),
        // Null: until it is healed.
        cutForMs: Object.fromEntries(cuts.map((at) => [nameOf(at), at.remainingMs ?? null])),
        shaped: Object.fromEntries(
          shaped.map((at) => [nameOf(at), { forMs: at.remainingMs ?? null, fault: at.fault }]),
        ),
      });
    }
    this.#reset(new Map(file.resets.filter(({ from }) => from === pid).map(countOf)));
  }

  #reset(counts: ReadonlyMap<number, number>): void {
    const before = this.#resetCounts;
    this.#resetCounts = counts;
    if (before === undefined) return;
    for (const [peer, count] of counts) {
      if (count > (before.get(peer) ?? 0)) this.#options.links.reset(peer);
    }
  }
}

function nameOf({ from, to }: { readonly from: number; readonly to: number }): string {
  return `${from}>${to}`;
}

function countOf({ to, count }: { readonly to: number; readonly count: number }): [number, number] {
  return [to, count];
}
