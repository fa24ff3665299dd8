/**
 * What is chosen in the picture: its card shows it, and the keys act on it. Pure.
 */

export type Selection =
  | { readonly kind: 'node'; readonly pid: number }
  /** `a` is the smaller one. */
  | { readonly kind: 'link'; readonly a: number; readonly b: number };

/** One text for each: `4`, `1-3`. */
export function nameOf(selection: Selection): string {
  return selection.kind === 'node' ? String(selection.pid) : `${selection.a}-${selection.b}`;
}

export function isSame(one: Selection | undefined, other: Selection | undefined): boolean {
  return one !== undefined && other !== undefined && nameOf(one) === nameOf(other);
}
