/**
 * Applies the injected faults in `run/links.json` to this node's links and disk, at startup and on
 * request.
 *
 * The file lists the faults of the whole cluster, with their end in wall-clock time; the node uses
 * the remaining time. A connection is reset when its counter in the file increases, so resets from
 * before the node started are ignored. An unreadable file is logged and changes nothing, because
 * fault injection must never stop a node.
 */

import { readLinksFile, type LinksFile } from '../../config/links-file.ts';
import type { FileSystem, Logger } from '../../base/platform/ports/index.ts';
import type { PeerLinks } from '../../transport/peer-links.ts';
import type { FaultyDisk } from './faulty-disk.ts';

export interface FaultLoaderOptions {
  readonly pid: number;
  /** The path of `run/links.json`. */
  readonly path: string;
  readonly fileSystem: FileSystem;
  readonly links: Pick<PeerLinks, 'setFaults' | 'reset'>;
  readonly disk: Pick<FaultyDisk, 'fault' | 'set'>;
  readonly logger: Logger;
  /** Returns the wall-clock time, which this node shares with the commands that write the file. */
  readonly epochMs: () => number;
}

export class FaultLoader {
  readonly #options: FaultLoaderOptions;
  /** The last reset counter for each peer, or undefined before the file was first read. */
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
        // Null means that the fault lasts until it is healed.
        cutForMs: Object.fromEntries(cuts.map((at) => [nameOf(at), at.remainingMs ?? null])),
        shaped: Object.fromEntries(
          shaped.map((at) => [nameOf(at), { forMs: at.remainingMs ?? null, fault: at.fault }]),
        ),
      });
    }
    this.#reset(new Map(file.resets.filter(({ from }) => from === pid).map(countOf)));
    this.#setDiskFault(file, nowMs);
  }

  #setDiskFault({ disks }: LinksFile, nowMs: number): void {
    const { pid, disk, logger } = this.#options;
    const own = disks.find((at) => at.pid === pid && (at.expiresAtEpochMs ?? Infinity) > nowMs);
    const forMs = own?.expiresAtEpochMs === undefined ? undefined : own.expiresAtEpochMs - nowMs;
    if (own !== undefined) logger.info('disk-fault', { ...own.fault, forMs: forMs ?? null });
    else if (disk.fault !== undefined) logger.info('disk-fault-healed');
    disk.set(own?.fault, forMs);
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
