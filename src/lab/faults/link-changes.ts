/**
 * Pure functions that apply a command to the faults in `run/links.json`.
 *
 * A cut drops all messages, and a shape makes a link slow or lossy. Each direction of a link has
 * one fault and one expiry time. A command replaces the expiry time unless noted, and changes the
 * fault as follows:
 *
 *     cut     sets isCut and keeps all other fields
 *     shape   replaces all fields but isCut; a cut keeps its expiry unless the command gives one
 *     heal    removes the fault
 */

import type { LinkReset, LinksFile } from '../../core/config/links-file.ts';
import {
  CUT,
  NO_FAULT,
  type DirectedFault,
  type LinkFault,
} from '../../core/store/wire/link-fault.ts';
import { linkKey, type DirectedLink } from './link-spec.ts';

export type LinkShape = Omit<LinkFault, 'isCut'>;

export type LinkChange =
  | { readonly kind: 'cut' }
  | { readonly kind: 'shape'; readonly shape: LinkShape };

export interface NewFaults {
  readonly links: readonly DirectedLink[];
  readonly change: LinkChange;
  /** A wall-clock time. If undefined, the fault lasts until it is healed. */
  readonly expiresAtEpochMs: number | undefined;
}

export function withFaults(file: LinksFile, options: NewFaults): LinksFile {
  const faults = new Map(file.faults.map((fault) => [linkKey(fault), fault]));
  for (const { from, to } of options.links) {
    const before = faults.get(linkKey({ from, to }));
    const fault = changed(before?.fault ?? NO_FAULT, options.change);
    const cutEndsAtMs = fault.isCut ? before?.expiresAtEpochMs : undefined;
    const isShape = options.change.kind === 'shape';
    const expiresAtEpochMs = options.expiresAtEpochMs ?? (isShape ? cutEndsAtMs : undefined);
    faults.set(linkKey({ from, to }), { from, to, fault, expiresAtEpochMs });
  }
  return { ...file, faults: inOrder([...faults.values()]) };
}

function changed(fault: LinkFault, change: LinkChange): LinkFault {
  switch (change.kind) {
    case 'cut':
      return { ...fault, isCut: CUT.isCut };
    case 'shape':
      return { ...change.shape, isCut: fault.isCut };
  }
}

/**
 * Heals `links`, or all links if undefined. The reset counters stay, since they must never drop.
 */
export function withoutFaults(
  file: LinksFile,
  links: readonly DirectedLink[] | undefined,
): LinksFile {
  const healed = new Set(links?.map(linkKey));
  const faults =
    links === undefined ? [] : file.faults.filter((fault) => !healed.has(linkKey(fault)));
  return { ...file, faults };
}

/** Increments the reset counter of each direction, which makes the sender close the connection. */
export function withResets(file: LinksFile, links: readonly DirectedLink[]): LinksFile {
  const resets = new Map(file.resets.map((reset) => [linkKey(reset), reset]));
  for (const { from, to } of links) {
    const count = (resets.get(linkKey({ from, to }))?.count ?? 0) + 1;
    resets.set(linkKey({ from, to }), { from, to, count });
  }
  return { ...file, resets: inOrder<LinkReset>([...resets.values()]) };
}

/** Returns the faults of the given directions. */
export function faultsOf(
  file: LinksFile,
  links: readonly DirectedLink[],
): readonly DirectedFault[] {
  const wanted = new Set(links.map(linkKey));
  return file.faults.filter((fault) => wanted.has(linkKey(fault)));
}

function inOrder<Link extends DirectedLink>(links: Link[]): Link[] {
  return links.sort((a, b) => a.from - b.from || a.to - b.to);
}
