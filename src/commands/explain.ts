import { string } from '@oclif/core/args';
import {
  actionsOf,
  advice,
  layOut,
  omnikv,
  renderAdvice,
  SHELL,
  type Line,
  type Supervision,
} from '../core/base/advice/index.ts';
import { BaseCommand } from '../cli/base/base-command.ts';
import { helpOf } from '../cli/base/to-omnikv-error.ts';
import { nearest } from '../core/base/text.ts';
import { findEntry, readGlossary, toLookupKey } from '../cli/glossary.ts';
import type { GlossaryEntry } from '../cli/glossary.ts';
import { quoteForMessage, renderTable } from '../cli/terminal/output.ts';
import { SCREEN_WIDTH, wrapAdvice, wrapText } from '../cli/terminal/wrap-text.ts';
import {
  adviceFor,
  ERROR_IDS,
  OmnikvError,
  describeError,
  isErrorId,
} from '../core/base/errors.ts';
import type { ErrorId } from '../core/base/errors.ts';

const PREFIX = 'OMNIKV_';
const MORE = [
  ['omnikv explain ballot', 'what a word, or an id such as OMNIKV_NO_QUORUM, means'],
  ['omnikv explain words', 'all words; "errors" lists the error ids'],
] as const;

export default class Explain extends BaseCommand {
  static override readonly effect = 'reads';
  static override summary = 'Say what a word or an error id means.';
  static override description =
    'The words are those of status, top and why, and their equivalents in other systems. ' +
    'Without WORD it lists them.';
  static override examples = [
    '<%= config.bin %> explain ballot',
    '<%= config.bin %> explain OMNIKV_NO_QUORUM',
    '<%= config.bin %> explain no-quorum --json',
    '<%= config.bin %> explain',
  ];
  static override args = {
    word: string({
      description: 'a word or an error id; "words" or "errors" summarises all of them',
      multiple: true,
      ignoreStdin: true,
    }),
  };

  async run(): Promise<void> {
    const { args } = await this.parse(Explain);
    if (args.word === undefined) {
      this.#list();
      return;
    }
    const text = args.word.join(' ');
    if (text === 'words' || text === 'errors') {
      this.#listAll(text);
      return;
    }
    // An error id without its prefix may also be a glossary word. With the prefix, it is always an
    // id.
    const entries = hasPrefix(text) ? [] : readGlossary();
    const entry = findEntry(text, entries);
    if (entry !== undefined) {
      this.#showWord(entry);
      return;
    }
    const id = findErrorId(text);
    if (id === undefined) throw this.#unknown(text, entries);
    this.#showError(id);
  }

  #showWord({ word, meaning, seenIn, elsewhere }: GlossaryEntry): void {
    this.#paragraphs([
      word,
      meaning,
      `Seen in: ${seenIn}`,
      ...(elsewhere === undefined ? [] : [`Elsewhere: ${elsewhere}`]),
    ]);
    this.output.success({ word, meaning, seenIn, elsewhere: elsewhere ?? null });
  }

  #showError(id: ErrorId): void {
    const { exit, meaning, next } = describeError(id);
    this.#paragraphs([
      `${id} (exit status ${exit})`,
      meaning,
      layOut(advice`Next: ${adviceFor(id)}`, SHELL),
      ...supervisedSteps(id),
    ]);
    this.output.success({ id, exit, meaning, next });
  }

  #paragraphs(texts: readonly (string | readonly Line[])[]): void {
    const lines = texts
      .flatMap((text) => ['', ...(typeof text === 'string' ? wrapText(text) : wrapAdvice(text))])
      .slice(1);
    for (const line of lines) this.output.line(line);
  }

  /**
   * Lists only the words and how to see more, because the full definitions would not fit on the
   * screen.
   */
  #list(): void {
    const words = readGlossary().map(({ word, meaning }) => ({ word, meaning }));
    const errors = ERROR_IDS.map((id) => ({ id, ...describeError(id) }));
    const lines = [...inColumns(words.map(({ word }) => word)), '', ...renderTable(MORE)];
    for (const line of lines) this.output.line(line);
    this.output.success({
      words,
      errors: errors.map(({ id, exit, meaning }) => ({ id, exit, meaning })),
    });
  }

  #listAll(kind: 'words' | 'errors'): void {
    const items =
      kind === 'words'
        ? readGlossary().map(({ word, meaning }) => ({ name: word, meaning }))
        : ERROR_IDS.map((id) => ({ name: id, meaning: describeError(id).meaning }));
    for (const line of listOf(items.map(({ name, meaning }) => [name, meaning]))) {
      this.output.line(line);
    }
    this.output.success({ [kind]: items });
  }

  #unknown(text: string, entries: readonly GlossaryEntry[]): OmnikvError {
    const command = text.trim().toLowerCase();
    const isCommand = this.config.commandIDs.includes(command.replaceAll(' ', ':'));
    const guess = isCommand ? undefined : guessFor(text, entries);
    const message = `${quoteForMessage(text)} is neither a word of the glossary nor an error id`;
    return new OmnikvError('OMNIKV_USAGE', message, {
      suggestions: [
        ...(isCommand ? [helpOf(command)] : []),
        ...(guess === undefined ? [] : [omnikv`explain ${guess.split(' ')}`]),
        omnikv`explain`,
      ],
    });
  }
}

/** The next step for the shipped unit and manifest, if it differs from the usual one. */
function supervisedSteps(code: ErrorId): (readonly Line[])[] {
  const step = adviceFor(code);
  // A plain command only gains a prefix under a supervisor, so it needs no variants.
  if (actionsOf(step).every(({ kind }) => kind === 'command')) return [];
  const next = renderAdvice(step);
  const ways: Readonly<Record<string, Supervision>> = {
    'Under systemd': { supervisor: 'systemd', name: 'omnikv', hasMembers: false },
    'In a pod': { supervisor: 'kubernetes', name: 'omnikv-1', hasMembers: true },
  };
  return Object.entries(ways).flatMap(([label, way]) => {
    return renderAdvice(step, way) === next ? [] : [layOut(advice`${label}: ${step}`, way)];
  });
}

function hasPrefix(text: string): boolean {
  return text.trim().toUpperCase().startsWith(PREFIX);
}

/** Finds an error id, ignoring case and a missing prefix, and accepting `-` or a space for `_`. */
function findErrorId(text: string): ErrorId | undefined {
  const upper = text.trim().toUpperCase().replaceAll(/[-\s]/g, '_');
  const id = upper.startsWith(PREFIX) ? upper : `${PREFIX}${upper}`;
  return isErrorId(id) ? id : undefined;
}

/**
 * Suggests a similar word or id. The common prefix is removed first, or all ids would look similar.
 */
function guessFor(text: string, entries: readonly GlossaryEntry[]): string | undefined {
  const ids = new Map(ERROR_IDS.map((id) => [toLookupKey(id.slice(PREFIX.length)), id]));
  const words = new Map(
    entries.flatMap(({ word, names }) => names.map((name) => [toLookupKey(name), word])),
  );
  const targets = new Map([...ids, ...words]);
  const typed = hasPrefix(text) ? text.trim().slice(PREFIX.length) : text;
  const key = nearest(toLookupKey(typed), [...targets.keys()]);
  return key === undefined ? undefined : targets.get(key);
}

/** Arranges words in columns that are read from top to bottom. */
function inColumns(words: readonly string[]): string[] {
  const width = Math.max(...words.map((word) => word.length)) + 2;
  const rowCount = Math.ceil(words.length / Math.floor(SCREEN_WIDTH / width));
  const rows = words.slice(0, rowCount).map((_, row) => {
    return words.filter((_word, index) => index % rowCount === row);
  });
  return renderTable(rows);
}

/** Lists each item with the first sentence of its meaning, truncated to the screen width. */
function listOf(items: readonly (readonly [name: string, meaning: string])[]): string[] {
  const width = SCREEN_WIDTH - Math.max(...items.map(([name]) => name.length)) - 2;
  return renderTable(
    items.map(([name, meaning]) => {
      const sentence = /^.*?\.(?= |$)/.exec(meaning)?.[0] ?? meaning;
      if (sentence.length <= width) return [name, sentence];
      return [name, `${wrapText(sentence, width - 2)[0] ?? ''} …`];
    }),
  );
}
