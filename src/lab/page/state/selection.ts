/** The selected node or link. The selection card shows it, and keyboard shortcuts act on it. */

export type Selection =
  | { readonly kind: 'node'; readonly pid: number }
  /** `a` is the smaller node id. */
  | { readonly kind: 'link'; readonly a: number; readonly b: number };

/** Returns a unique name, such as `4` for a node or `1-3` for a link. */
export function nameOf(selection: Selection): string {
  return selection.kind === 'node' ? String(selection.pid) : `${selection.a}-${selection.b}`;
}

export function isSame(one: Selection | undefined, other: Selection | undefined): boolean {
  return one !== undefined && other !== undefined && nameOf(one) === nameOf(other);
}
