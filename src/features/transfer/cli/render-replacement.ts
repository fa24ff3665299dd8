/** What `undo`, `import --replace` and `replaced` say about a replacement. */

import { advice, omnikv } from '../../../core/base/advice/index.ts';
import { textOfBytes } from '../../../core/base/codec/byte-string.ts';
import { printable } from '../../../core/base/text.ts';
import { REDIS_DATABASES } from '../../../core/store/kv/model/format-constants.ts';
import { describeLibraries, type ImportData, type Preview } from '../import/index.ts';
import { counted } from '../../../cli/terminal/counted.ts';
import { quoteForMessage, type JsonObject, type Output } from '../../../cli/terminal/output.ts';
import { listFewKeys } from './render-import.ts';

const LONG_PAUSE = 'all clients may wait for more than a second';
const PAUSE_NOTES = {
  part: `${LONG_PAUSE}, because the keys move one by one unless a whole database is replaced`,
  level: advice`${LONG_PAUSE}, because the strings of database 0 move one by one until the upgrade is finished. To see its state: ${omnikv`upgrade`}`,
  kinds: `${LONG_PAUSE}, because values such as the string "5", whose bytes suggest another kind, are converted one by one`,
};

export function describeScope({ databases, prefix, isNativeOnly }: ImportData['scope']): string {
  const under = prefix === '' ? '' : ` under ${quoteForMessage(textOfBytes(prefix) ?? prefix)}`;
  if (isNativeOnly) return `all native keys${under}`;
  if (databases.length === REDIS_DATABASES) return `all keys${under} in all databases`;
  const noun = databases.length === 1 ? 'database' : 'databases';
  return `all keys${under} in ${noun} ${databases.join(', ')}`;
}

/** The phrases in which an import and an undo differ. */
export interface Wording {
  readonly heading: (data: ImportData) => string;
  readonly labels: Readonly<Record<keyof Preview['keys'] | 'unchanged', string>>;
  /** The lines before the question. `file` gets the replaced keys. */
  readonly cautions: (preview: Preview, file: string) => readonly string[];
  readonly question: (preview: Preview) => string;
  readonly source: (data: ImportData) => string;
}

export const IMPORT_WORDING: Wording = {
  heading: ({ scope }) => `the selection is ${describeScope(scope)}`,
  labels: { add: 'to add', replace: 'to replace', remove: 'to remove', unchanged: 'unchanged' },
  cautions: (preview, file) => {
    const lostCount = lostCountOf(preview);
    const loss = `the cluster loses the ${counted(lostCount, 'current key')} to replace or remove, with every write to them so far`;
    const copy = `a copy of the selection is saved in ${printable(file)}`;
    return lostCount > 0 ? [loss, copy] : [copy];
  },
  question: () => 'Replace the selection?',
  source: ({ format, keyCount, obstacleCount }) =>
    `${counted(keyCount, 'key')} (${format}${obstacleCount > 0 ? `, ${obstacleCount} skipped` : ''})`,
};

export function lostCountOf({ keys }: Preview): number {
  return keys.replace.count + keys.remove.count;
}

export function notePreview(
  output: Output,
  data: ImportData,
  preview: Preview,
  { heading, labels } = IMPORT_WORDING,
): void {
  output.note(heading(data));
  for (const change of ['add', 'replace', 'remove'] as const) {
    const keys = preview.keys[change];
    if (keys.count > 0) output.note(`${labels[change]}: ${listFewKeys(keys)}`);
  }
  const { unchangedCount } = preview;
  // Beside keys that return, the unchanged ones are no news.
  if (unchangedCount > 0 && preview.keys.add.count === 0)
    output.note(`${labels.unchanged}: ${counted(unchangedCount, 'key')}`);
  for (const [verb, libraries] of Object.entries(preview.libraries))
    if (libraries.length > 0) output.note(`to ${verb}: ${describeLibraries(libraries)}`);
  if (preview.pause !== undefined) output.note(PAUSE_NOTES[preview.pause]);
}

/** For an undo, `replaced` counts every key that both sides have, and so includes the unchanged ones. */
export function countsOf({ undo }: ImportData, preview: Preview): JsonObject {
  const {
    keys: { add, replace, remove },
    unchangedCount,
  } = preview;
  return {
    added: add.count,
    replaced: replace.count + (undo === undefined ? 0 : unchangedCount),
    removed: remove.count,
    unchanged: unchangedCount,
  };
}

/** Prints the result of a replacement, and returns it as JSON. */
export function renderReplacement(
  output: Output,
  data: ImportData,
  dryRun: boolean,
  wording = IMPORT_WORDING,
): JsonObject {
  const { format, keyCount: keys, obstacleCount: skipped } = data;
  const source = wording.source(data);
  output.line(`${dryRun ? 'would replace' : 'replaced'} ${describeScope(data.scope)} by ${source}`);
  return { format, keys, imported: dryRun ? 0 : keys, skipped, dryRun };
}
