/**
 * Generates docs/reference/commands.md from the help texts of the commands. With --check, it only fails if
 * the page is out of date. `npm run generate -- commands` builds the package and then runs this script.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { format } from 'oxfmt';
import { COMMAND_GROUPS } from '../src/cli/base/command-groups.ts';

const inRoot = (path) => fileURLToPath(new URL(`../${path}`, import.meta.url));
const PAGE = 'docs/reference/commands.md';
/** An option that more commands than this share is described once, at the top of the page. */
const FEW = 5;
/** A description of at most this many words is repeated, because a link would be hardly shorter. */
const SHORT_WORDS = 7;

const manifest = JSON.parse(readFileSync(inRoot('oclif.manifest.json'), 'utf8'));
const commands = new Map(
  Object.values(manifest.commands)
    .filter(({ hidden }) => !hidden)
    .map((command) => [command.id.replaceAll(':', ' '), command]),
);

function table(rows) {
  const cells = rows.map(
    (row) => `| ${row.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`,
  );
  return ['| | |', '|---|---|', ...cells].join('\n');
}

/** Splits a description such as `which nodes (all): 2 or 1,3` into its meaning and its syntax. */
function argumentsOf(command) {
  return Object.values(command.args).map(({ name, description, multiple, required, options }) => {
    const [asked, ...form] = `${description}${choicesAfter(description, options)}`.split(': ');
    const shown = `${name.toUpperCase()}${multiple ? '…' : ''}`;
    const usage = required ? shown : `[${shown}]`;
    return { usage, shared: name.toUpperCase(), asked, form: form.join(': ') };
  });
}

/** Returns the allowed values of a flag or an argument, unless its description lists them. */
function choicesAfter(description, options) {
  if (options === undefined) return '';
  const list = options.join(', ');
  return description.replaceAll(' or ', ', ').includes(list) ? '' : `: ${list}`;
}

function flagsOf(command) {
  const flags = Object.values(command.flags).filter(({ hidden, helpGroup }) => {
    return !hidden && helpGroup !== 'GLOBAL';
  });
  return flags.map(({ name, char, type, allowNo, helpValue, options, dependsOn, ...flag }) => {
    const long = `--${allowNo ? '[no-]' : ''}${name}`;
    const value = type === 'option' ? ` ${helpValue ?? 'WORD'}` : '';
    const usage = `${char === undefined ? '' : `-${char}, `}${long}${value}`;
    const needs = dependsOn?.length > 0 ? `with --${dependsOn.join(' and --')}: ` : '';
    const choice = choicesAfter(flag.description, options);
    const preset = flag.default === undefined ? '' : ` (${flag.default})`;
    const text = `${needs}${flag.description}${choice}${preset}`;
    return { usage, text, isRequired: flag.required === true };
  });
}

/** Counts the commands that use each pair of an option's name and its description. */
function countSaid() {
  const said = new Map();
  const count = (name, text) => {
    const key = `${name}\n${text}`;
    said.set(key, (said.get(key) ?? 0) + 1);
  };
  for (const command of commands.values()) {
    for (const { shared, form } of argumentsOf(command)) if (form !== '') count(shared, form);
    for (const { usage, text } of flagsOf(command)) count(usage, text);
  }
  return said;
}

const said = countSaid();

/** Only an option's most common description is shared, so that the top of the page has one row for it. */
function isShared(name, text) {
  const [commonest] = [...said]
    .filter(([key, times]) => key.startsWith(`${name}\n`) && times > FEW)
    .sort(([, a], [, b]) => b - a);
  return commonest?.[0] === `${name}\n${text}`;
}

/** The first line of a description is prose, and any further lines are shell commands. */
function descriptionOf({ description }) {
  if (description === undefined) return [];
  const [text, ...lines] = description.split('\n');
  return lines.length === 0 ? [text] : [text, ['```sh', ...lines, '```'].join('\n')];
}

/** The first command that has each row of a table, by the row's text. */
const firstWith = new Map();

/** Replaces the rows that an earlier command has too by one row with a link to that command. */
function withoutRepeats(name, rows) {
  const sourceOf = (row) => {
    if (row[1].split(' ').length <= SHORT_WORDS) return name;
    return firstWith.getOrInsert(row.join('\n'), name);
  };
  const groups = Map.groupBy(rows, sourceOf);
  const repeats = [...groups]
    .filter(([source]) => source !== name)
    .map(([source, same]) => [same.map(([usage]) => usage).join(', '), `as for ${anchor(source)}`]);
  return [...(groups.get(name) ?? []), ...repeats];
}

function describeCommand(name) {
  const command = commands.get(name);
  const args = argumentsOf(command);
  const flags = flagsOf(command);
  const shared = flags.filter(({ usage, text }) => isShared(usage, text));
  const own = flags.filter((flag) => !shared.includes(flag));
  const rows = [
    ...args.map(({ usage, shared: id, asked, form }) => {
      return [usage, form === '' || isShared(id, form) ? asked : `${asked}: ${form}`];
    }),
    ...own.map(({ usage, text }) => [usage, text]),
  ].map(([usage, text]) => [`\`${usage}\``, text]);
  const words = [
    name,
    ...args.map(({ usage }) => usage),
    ...own.filter(({ isRequired }) => isRequired).map(({ usage }) => usage),
    ...shared.map(({ usage }) => `[${usage}]`),
  ];
  const examples = command.examples.map((text) => text.replaceAll('<%= config.bin %>', 'omnikv'));
  return [
    `### ${name}`,
    command.summary,
    `\`omnikv ${words.join(' ')}\``,
    ...(rows.length === 0 ? [] : [table(withoutRepeats(name, rows))]),
    ...descriptionOf(command),
    ['```sh', ...examples, '```'].join('\n'),
  ];
}

const anchor = (title) => `[${title}](#${title.toLowerCase().replaceAll(' ', '-')})`;

function contents() {
  return COMMAND_GROUPS.map(({ title, commands: names }) => {
    return `- ${anchor(title)}: ${names.map(anchor).join(', ')}`;
  }).join('\n');
}

/** Lists the options of all commands, and then those that many commands share. */
function sharedTable() {
  const [{ flags }] = commands.values();
  const { dir, json } = flags;
  const { url } = commands.get('status').flags;
  const many = [...said.keys()]
    .map((key) => key.split('\n'))
    .filter(([name, text]) => isShared(name, text));
  return table(
    [
      [`--dir ${dir.helpValue}`, dir.description],
      [dir.env, 'an environment variable with the same meaning as --dir'],
      [`--url ${url.helpValue}`, url.description],
      ['--json', json.description],
      ['-h, --help', 'show the help of the command'],
      ...many,
      ['TIME', '500ms, 5s, 1m, 1h'],
    ].map(([usage, text]) => [`\`${usage}\``, text]),
  );
}

function render() {
  const grouped = COMMAND_GROUPS.flatMap((group) => group.commands);
  const parts = [
    '# Commands',
    `All ${grouped.length} commands of \`omnikv\`, grouped by task. ` +
      'A test runs every example. ' +
      '`omnikv explain WORD` explains a term.',
    contents(),
    '## Common options',
    sharedTable(),
    'Arguments in [brackets] are optional, … means one or more, and a value in parentheses ' +
      'at the end is the default. Results go to standard output, and everything else to standard error. ' +
      'The exit status is 0 on success. Every error has an id, which ' +
      '`omnikv explain` describes.',
    ...COMMAND_GROUPS.flatMap((group) => [
      `## ${group.title}`,
      group.about,
      ...group.commands.flatMap(describeCommand),
    ]),
  ];
  return parts.join('\n\n');
}

const { code: page } = await format(PAGE, render(), { printWidth: 100, proseWrap: 'always' });
if (!process.argv.includes('--check')) writeFileSync(inRoot(PAGE), page);
else if (readFileSync(inRoot(PAGE), 'utf8') !== page) {
  process.stderr.write(`${PAGE} is out of date; run npm run generate -- commands\n`);
  process.exitCode = 1;
}
