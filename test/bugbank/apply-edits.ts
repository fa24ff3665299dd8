import type { Edit } from './mutant.ts';

/** Throws unless each edit matches exactly one place. */
export function applyEdits(text: string, edits: readonly Edit[]): string {
  let changed = text;
  for (const { file, find, replace } of edits) {
    const places = changed.split(find).length - 1;
    if (places !== 1) throw new Error(`${file}: ${places} places instead of one: ${find}`);
    changed = changed.replace(find, () => replace);
  }
  return changed;
}
