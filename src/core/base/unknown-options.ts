import { OmnikvError } from './errors.ts';
import { nearest } from './text.ts';

/** Throws OMNIKV_INVALID_CONFIG for a field that is not in `known`, because a typo would leave a guard off. */
export function rejectUnknownOptions(
  owner: string,
  options: unknown,
  known: readonly string[],
): void {
  if (typeof options !== 'object' || options === null) return;
  const name = Object.keys(options).find((key) => !known.includes(key));
  if (name === undefined) return;
  const meant = nearest(name, known);
  const hint = meant === undefined ? '' : `; did you mean ${meant}?`;
  throw new OmnikvError('OMNIKV_INVALID_CONFIG', `${owner}: unknown option ${name}${hint}`, {
    suggestions: [`Pass only these options: ${known.join(', ')}.`],
  });
}
