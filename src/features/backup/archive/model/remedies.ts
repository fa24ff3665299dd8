/** Keeps the remedies of an error where only one string travels, as in a report, a metric or a log line. */

import { OmnikvError, reasonOf } from '../../../../core/base/errors.ts';

const SEPARATOR = '; try: ';

export function withRemedies(message: string, suggestions: readonly string[]): string {
  return [message, ...suggestions.map((text) => text.replaceAll('\n', '; '))].join(SEPARATOR);
}

export function reasonWithRemedies(error: unknown): string {
  return withRemedies(reasonOf(error), error instanceof OmnikvError ? error.suggestions : []);
}

/** Takes such a string apart again, so that each command can end a line of its own. */
export function splitRemedies(text: string): { message: string; remedies: string[] } {
  const [message = '', ...remedies] = text.split(SEPARATOR);
  return { message, remedies };
}
