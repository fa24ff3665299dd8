/** Every omnikv`…` template in src/ is a command that the CLI accepts. */

import ts from 'typescript';
import { expect, it } from 'vitest';

import { omnikv } from '../../src/core/base/advice/index.ts';
import { allTemplates, alternativesOf, type SourceTemplate } from '../support/advice-sources.ts';
import { AWKWARD_VALUES, parseCommand, type Parsed } from '../support/real-parser.ts';

type Value = string | readonly string[];

interface Template {
  readonly literals: readonly string[];
  /** The samples for each interpolation. Undefined stands for a value that must be guessed. */
  readonly values: readonly (readonly (Value | undefined)[])[];
  /** Set if the template is the argument of `launch`. */
  readonly isLaunch: boolean;
}

/** Most arguments and flags accept this word. */
const ANY_VALUE = '2';

/** What a reader would type for a placeholder, if the parser does not accept the word itself. */
const PLACEHOLDERS: Readonly<Record<string, string>> = {
  DURATION: '7d',
  N: '1',
  NODE: '1',
  ROLE: 'writer',
};

/** The flags that accept no plain number. */
const FLAG_VALUES: Readonly<Record<string, string>> = {
  '--cluster': '0'.repeat(32),
  '--features': 'redis',
  '--for': '5ms',
};

/**
 * Samples for an expression whose value the source does not show. A template gets the first ones
 * that the parser accepts, so its literal words must be right.
 */
const GUESSES: readonly Value[] = [
  ...[ANY_VALUE, [], '[::]:16664', 'writer'],
  ...[['get'], ['status'], ['lock', 'NAME', 'COMMAND'], ['simulate'], 'limit'],
];

const PROCESS_COMMANDS = ['start', 'run', 'recover', 'restart', 'stop'];

function samplesOf(expression: ts.Expression): readonly (Value | undefined)[] {
  return alternativesOf(expression).map((node) => {
    if (ts.isStringLiteral(node)) return node.text;
    if (!ts.isArrayLiteralExpression(node)) return undefined;
    return node.elements.flatMap((element) =>
      ts.isSpreadElement(element)
        ? (samplesOf(element.expression)[0] ?? [])
        : (samplesOf(element)[0] ?? ANY_VALUE),
    );
  });
}

function templateOf({ literals, expressions, parent }: SourceTemplate): Template {
  const isLaunch = ts.isCallExpression(parent) && parent.expression.getText() === 'launch';
  return { literals, values: expressions.map(samplesOf), isLaunch };
}

/** Fills the gaps so that the parser accepts the command. Returns undefined if no guess does. */
async function complete(
  template: Template,
  values: readonly (Value | undefined)[],
): Promise<readonly Value[] | undefined> {
  if (values.every((value) => value !== undefined))
    return typeof (await parseWith(template, values)) === 'string' ? undefined : values;
  for (const guess of GUESSES) {
    const found = await complete(template, values.with(values.indexOf(undefined), guess));
    if (found !== undefined) return found;
  }
  return undefined;
}

function startsOrStopsNode({ name, args, flags }: Parsed): boolean {
  const isCompanionOnly = ['redis', 'backup'].includes(String(args.nodes));
  const isHarmless = flags.help === true || flags.check === true;
  // The reader's own cluster gets its --dir when the advice is rendered. No supervisor runs a second one.
  const isSecondCluster = name === 'start' && flags.dir !== undefined;
  return PROCESS_COMMANDS.includes(name) && !isCompanionOnly && !isHarmless && !isSecondCluster;
}

async function parseWith({ literals }: Template, values: readonly Value[]) {
  const { words } = omnikv(Object.assign([...literals], { raw: literals }), ...values);
  const typed = words.map(
    (word, at) => (word === ANY_VALUE ? FLAG_VALUES[words[at - 1]!] : PLACEHOLDERS[word]) ?? word,
  );
  return await parseCommand(typed).catch((error: Error) => `${typed.join(' ')}: ${error.message}`);
}

/** Where the parser accepts any text, the command must receive every awkward value as it is. */
async function problemWithAwkwardValue(template: Template, usual: readonly Value[], at: number) {
  if (typeof (await parseWith(template, usual.with(at, 'text'))) === 'string') return undefined;
  for (const value of AWKWARD_VALUES) {
    const parsed = await parseWith(template, usual.with(at, value));
    if (typeof parsed === 'string') return parsed;
    if (!JSON.stringify([parsed.args, parsed.flags]).includes(JSON.stringify(value).slice(1, -1)))
      return `the command does not receive ${value}`;
  }
  return undefined;
}

/** Tries every sample of every interpolation, and returns the first problem. */
async function problemOf(template: Template): Promise<string | undefined> {
  const firsts = template.values.map(([first]) => first);
  const variants = template.values.flatMap((all, at) => all.map((each) => firsts.with(at, each)));
  for (const known of [firsts, ...variants]) {
    const values = (await complete(template, known)) ?? known.map((each) => each ?? ANY_VALUE);
    const parsed = await parseWith(template, values);
    if (typeof parsed === 'string') return parsed;
    if (startsOrStopsNode(parsed) && !template.isLaunch)
      return 'starts or stops a node, which a supervisor does differently: use a process action';
  }
  const usual = (await complete(template, firsts))!;
  for (const [at, value] of usual.entries()) {
    const problem = value === ANY_VALUE && (await problemWithAwkwardValue(template, usual, at));
    if (problem) return problem;
  }
  return undefined;
}

it('the CLI accepts every command template, and none starts or stops a node', async () => {
  const templates = allTemplates('omnikv');
  expect(templates.length).toBeGreaterThan(200);
  const problems = [];
  for (const template of templates) {
    const problem = await problemOf(templateOf(template));
    if (problem !== undefined) problems.push(`${template.where}: ${problem}`);
  }
  expect(problems, 'correct each command, or add to GUESSES, FLAG_VALUES or PLACEHOLDERS').toEqual(
    [],
  );
});

it.each([
  ['stauts', /no command/],
  ['member delete 2', /no command/],
  ['status --verbose', /Nonexistent flag/],
  ['restore FILE --nodes', /expects a value/],
  ['join INVITATION --forse', /Nonexistent flag/],
  ['get', /Missing 1 required arg/],
  ['stop 2', /starts or stops/],
  ['start --redis PORT', /starts or stops/],
  ['restart --rolling', /starts or stops/],
])('a template such as "%s" is noticed', async (text, problem) => {
  expect(await problemOf({ literals: [text], values: [], isLaunch: false })).toMatch(problem);
});

it('no guess hides a wrong flag', async () => {
  const template = { literals: ['get ', ' --metta'], values: [[undefined]], isLaunch: false };
  expect(await problemOf(template)).toMatch(/Nonexistent flag/);
});
