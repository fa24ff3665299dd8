/** Every omnikv`…` template in src/ is a command that the CLI accepts. */

import ts from 'typescript';
import { expect, it } from 'vitest';

import { omnikv } from '../../src/core/base/advice/index.js';
import { sourceFiles } from '../style/sources.js';
import { AWKWARD_VALUES, parseCommand, type Parsed } from '../support/real-parser.js';

type Value = string | readonly string[];

interface Template {
  readonly literals: readonly string[];
  /** The samples for each interpolation. */
  readonly values: readonly (readonly Value[])[];
  /** Set if the template is the argument of `launch`. */
  readonly isLaunch: boolean;
}

/** Most arguments and flags accept this word. */
const ANY_VALUE = '2';

/** What a reader would type for a placeholder, if the parser does not accept the word itself. */
const PLACEHOLDERS: Readonly<Record<string, string>> = { N: '1', NODE: '1', ROLE: 'writer' };

/** Samples by file name and expression, for those that supply a command's name or its flags. */
const SAMPLES: Readonly<Record<string, readonly Value[]>> = {
  "to-omnikv-error.ts command.split(' ')": [['member', 'add']],
  "command-not-found.ts known.split(' ')": [['member', 'add']],
  "command-not-found.ts guess.split(' ')": [['status']],
  "flags.ts command.split(' ')": [['lock']],
  'flags.ts name': ['limit'],
  'flags.ts placeholders': [['NAME', '--', 'COMMAND']],
  "store-command.ts this.commandName.split(' ')": [['put', 'KEY', 'VALUE']],
  'save-replaced.ts keyFlagOf(flags)': [['--key-file', 'FILE']],
  'init-cluster.ts typed.words': [['init'], ['restore', 'FILE']],
  'save-replaced.ts keyFlagOf(context.flags)': [['--key-file', 'FILE']],
  'save-replaced.ts bucketFlagWords(context.flags)': [['--sse', 'AES256']],
  'simulate.ts replay.words': [['simulate', '--seed', '1']],
  'render-access.ts `[::]:${DEFAULT_PORT}`': ['[::]:16664'],
  'undo-source.ts name': ['undo', 'entries', 'import'],
  'undo-source.ts words': [[]],
  'undo-source.ts db': [['--db', '1']],
  'carry-command.ts keyFlagOf(flags)': [['--key-file', 'FILE']],
  'undo-source.ts flags.cluster': ['0'.repeat(32)],
  "undo-source.ts argv.filter((word) => word !== '--json')": [['ARCHIVE']],
  'procedures.ts saving': [['--save', '/tmp']],
  'rescue.ts this.argv': [['--stdin']],
  'refusals.ts plan.successorId': ['0'.repeat(32)],
  'verb.ts verb': ['get'],
  'verb.ts flags': [['--meta']],
  'simulate.ts `${flags.for}ms`': ['5ms'],
};

const PROCESS_COMMANDS = ['start', 'run', 'recover', 'restart', 'stop'];

/** Returns the initializer of the nearest variable of this name. */
function initializerOf(name: ts.Identifier): ts.Expression | undefined {
  for (let scope = name.parent; !ts.isSourceFile(scope); scope = scope.parent) {
    const found = (ts.isBlock(scope) ? scope.statements : [])
      .flatMap((each) => (ts.isVariableStatement(each) ? each.declarationList.declarations : []))
      .find((declaration) => declaration.name.getText() === name.text);
    if (found !== undefined) return found.initializer;
  }
  return undefined;
}

function samplesOf(node: ts.Expression): readonly Value[] {
  const initializer = ts.isIdentifier(node) ? initializerOf(node) : undefined;
  if (initializer !== undefined) return samplesOf(initializer);
  const listed = SAMPLES[`${node.getSourceFile().fileName.split('/').at(-1)} ${node.getText()}`];
  if (listed !== undefined) return listed;
  if (ts.isStringLiteral(node)) return [node.text];
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse].flatMap(samplesOf);
  if (ts.isSpreadElement(node)) return samplesOf(node.expression);
  if (ts.isParenthesizedExpression(node)) return samplesOf(node.expression);
  if (ts.isArrayLiteralExpression(node))
    return [node.elements.flatMap((element) => samplesOf(element)[0]!)];
  return [ANY_VALUE];
}

function findTemplates(): Map<string, Template> {
  const templates = new Map<string, Template>();
  const visit = (node: ts.Node): void => {
    ts.forEachChild(node, visit);
    if (!ts.isTaggedTemplateExpression(node) || node.tag.getText() !== 'omnikv') return;
    const { template, parent } = node;
    const spans = ts.isTemplateExpression(template) ? template.templateSpans : [];
    const head = ts.isTemplateExpression(template) ? template.head : template;
    templates.set(`${node.getSourceFile().fileName} at ${node.pos}: ${node.getText()}`, {
      literals: [head.text, ...spans.map(({ literal }) => literal.text)],
      values: spans.map(({ expression }) => samplesOf(expression)),
      isLaunch: ts.isCallExpression(parent) && parent.expression.getText() === 'launch',
    });
  };
  for (const { path, text } of sourceFiles(['src']).filter((file) => file.text.includes('omnikv`')))
    visit(ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true));
  return templates;
}

function startsOrStopsNode({ name, args, flags }: Parsed): boolean {
  const isGatewayOnly = String(args.nodes) === 'redis';
  const isHarmless = flags.help === true || flags.check === true;
  // The reader's own cluster gets its --dir when the advice is rendered. No supervisor runs a second one.
  const isSecondCluster = name === 'start' && flags.dir !== undefined;
  return PROCESS_COMMANDS.includes(name) && !isGatewayOnly && !isHarmless && !isSecondCluster;
}

async function parseWith({ literals }: Template, values: readonly Value[]) {
  const { words } = omnikv(Object.assign([...literals], { raw: literals }), ...values);
  const typed = words.map((word) => PLACEHOLDERS[word] ?? word);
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
  const usual = template.values.map(([first]) => first!);
  const variants = template.values.flatMap((all, at) => all.map((each) => usual.with(at, each)));
  for (const values of [usual, ...variants]) {
    const parsed = await parseWith(template, values);
    if (typeof parsed === 'string') return parsed;
    if (startsOrStopsNode(parsed) && !template.isLaunch)
      return 'starts or stops a node, which a supervisor does differently: use a process action';
  }
  for (const [at, value] of usual.entries()) {
    const problem = value === ANY_VALUE && (await problemWithAwkwardValue(template, usual, at));
    if (problem) return problem;
  }
  return undefined;
}

it('the CLI accepts every command template, and none starts or stops a node', async () => {
  const templates = findTemplates();
  expect(templates.size).toBeGreaterThan(200);
  const problems = [];
  for (const [where, template] of templates) {
    const problem = await problemOf(template);
    if (problem !== undefined) problems.push(`${where}: ${problem}`);
  }
  expect(problems, 'correct each command, or add a row to SAMPLES or PLACEHOLDERS').toEqual([]);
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
