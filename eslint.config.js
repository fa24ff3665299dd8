/**
 * Lint rules. The reasons stand in the messages: a ban without a reason is not obeyed for long.
 *
 * Invariant: the pure modules see no clock, no randomness, no timer and no node: module, so that the
 * same inputs give the same outputs (rule A1 in docs/internals/rules.md).
 */

import tseslint from 'typescript-eslint';

const pureModules = ['omnipaxos', 'kv', 'storage', 'replica', 'simulator', 'load', 'checker'].map(
  (name) => `src/core/${name}/**/*.ts`,
);
const promiseFreeModules = ['omnipaxos', 'kv', 'codec', 'wire', 'simulator', 'checker'].map(
  (name) => `src/core/${name}/**/*.ts`,
);

const A1 = 'Pure module (A1): the same inputs must give the same outputs.';
const bannedGlobals = [
  ['Date', `${A1} Take the Clock port.`],
  ['performance', `${A1} Take the Clock port.`],
  ['setTimeout', `${A1} Take the Scheduler port, or count ticks.`],
  ['setInterval', `${A1} Take the Scheduler port, or count ticks.`],
  ['setImmediate', `${A1} Take the Scheduler port.`],
  ['queueMicrotask', `${A1} Take the Scheduler port.`],
  ['process', `${A1} What the machine says comes in through a port.`],
  ['crypto', `${A1} Take the Random port.`],
  ['Buffer', 'Pure module: bytes are Uint8Array, and DataView reads them.'],
].map(([name, message]) => ({ name, message }));

const bannedProperties = [
  { object: 'Math', property: 'random', message: `${A1} Take the Random port.` },
];

const noDefaultExport = {
  selector: 'ExportDefaultDeclaration',
  message: 'Named exports only: a name is searched for, a default is renamed at every import.',
};
const noEnum = { selector: 'TSEnumDeclaration', message: 'Use a union of literals.' };
const noInheritance = {
  selector: 'ClassDeclaration[superClass]:not([superClass.name=/Error$/])',
  message: 'No inheritance but errors.',
};
const noPromise = [
  {
    selector: ':function[async=true]',
    message: 'No async here: a promise on the hot path costs 300 ns and hides the order of events.',
  },
  {
    selector: 'NewExpression[callee.name="Promise"]',
    message: 'No promise here: completion is an event.',
  },
  {
    selector: 'CallExpression[callee.object.name="Promise"]',
    message: 'No promise here: completion is an event.',
  },
];

const noDisabledTest = {
  selector:
    'MemberExpression[object.name=/^(it|test|describe)$/][property.name=/^(skip|only|todo|fails)$/]',
  message: 'Every test must run. Use skipIf for a test that needs something optional.',
};
const realClock = [
  ['Date', 'now'],
  ['performance', 'now'],
  ['process', 'hrtime'],
  ['process', 'cpuUsage'],
  ['nodeClock', 'nowMs'],
].map(([object, property]) => ({
  object,
  property,
  message: 'A test that reads the clock depends on the speed of the machine. Use until().',
}));

export default tseslint.config(
  {
    ignores: [
      '**/dist/',
      'build/',
      'coverage/',
      'reports/',
      'reference/',
      'test/compat/releases/',
      '**/node_modules/',
      '**/*.d.ts',
    ],
  },
  {
    files: ['**/*.ts', '**/*.tsx', '**/*.js', '**/*.cjs', 'examples/*.mjs'],
    linterOptions: { reportUnusedDisableDirectives: 'error' },
    rules: {
      eqeqeq: 'error',
      'no-var': 'error',
      'prefer-const': 'error',
      'no-console': 'off',
      'object-shorthand': 'error',
    },
  },
  {
    files: ['**/*.ts', '**/*.tsx'],
    extends: [...tseslint.configs.strict, ...tseslint.configs.stylistic],
    rules: {
      // A class of ours under its public name, and what gets its members from the language's own types.
      '@typescript-eslint/no-empty-object-type': [
        'error',
        { allowInterfaces: 'with-single-extends', allowWithName: '^AsyncDisposable$' },
      ],
      '@typescript-eslint/consistent-type-imports': [
        'error',
        { fixStyle: 'inline-type-imports', prefer: 'type-imports' },
      ],
      // `noUncheckedIndexedAccess` makes `!` the honest way to say "this index was checked above".
      '@typescript-eslint/no-non-null-assertion': 'off',
      '@typescript-eslint/no-unused-vars': ['error', { argsIgnorePattern: '^_' }],
      '@typescript-eslint/unified-signatures': 'off',
      'no-restricted-syntax': ['error', noDefaultExport, noEnum, noInheritance],
    },
  },
  {
    // Type information takes most of the linter's time, so only the product gets these rules.
    files: ['src/**/*.ts', 'src/**/*.tsx'],
    extends: [
      ...tseslint.configs.strictTypeCheckedOnly,
      ...tseslint.configs.stylisticTypeCheckedOnly,
    ],
    languageOptions: {
      parserOptions: {
        project: ['tsconfig.build.json', 'tsconfig.page.json'],
        tsconfigRootDir: import.meta.dirname,
      },
    },
    rules: {
      '@typescript-eslint/switch-exhaustiveness-check': [
        'error',
        { considerDefaultExhaustiveForUnions: true },
      ],
      '@typescript-eslint/restrict-template-expressions': [
        'error',
        { allowNumber: true, allowBoolean: true },
      ],
      '@typescript-eslint/no-confusing-void-expression': ['error', { ignoreArrowShorthand: true }],
      '@typescript-eslint/no-unnecessary-condition': [
        'error',
        { allowConstantLoopConditions: true },
      ],
      '@typescript-eslint/prefer-readonly': 'error',
      'max-lines-per-function': ['error', { max: 60, skipComments: true, skipBlankLines: true }],
    },
  },
  {
    // These files implement or export the deprecated APIs.
    files: ['src/core/compat/*.ts', 'src/core/api/*.ts', 'src/core/index.ts'],
    rules: { '@typescript-eslint/no-deprecated': 'off' },
  },
  {
    files: pureModules,
    rules: {
      'no-restricted-globals': ['error', ...bannedGlobals],
      'no-restricted-properties': ['error', ...bannedProperties],
      'no-restricted-imports': [
        'error',
        { patterns: [{ group: ['node:*'], message: `${A1} Take a port of platform/ports/.` }] },
      ],
    },
  },
  {
    files: promiseFreeModules,
    rules: {
      'no-restricted-syntax': ['error', noDefaultExport, noEnum, noInheritance, ...noPromise],
    },
  },
  {
    files: ['src/core/{codec,wire}/**/*.ts'],
    ignores: ['src/core/codec/checksum.ts'],
    rules: {
      'no-restricted-imports': [
        'error',
        {
          patterns: [
            {
              group: ['node:*'],
              message: 'Bytes in, values out: only checksum.ts needs node:zlib.',
            },
          ],
        },
      ],
    },
  },
  {
    // oclif needs a subclass as the default export of each command, and the JSON tokenizer is
    // customised by subclassing.
    files: ['src/commands/**/*.ts', 'src/cli/**/*.ts', 'src/core/formats/json-parser.ts'],
    rules: { 'no-restricted-syntax': ['error', noEnum] },
  },
  {
    files: ['*.config.ts', 'test/**/*.ts'],
    rules: { 'no-restricted-syntax': ['error', noEnum, noDisabledTest] },
  },
  {
    files: ['test/**/*.ts'],
    ignores: ['test/support/until.ts'],
    rules: { 'no-restricted-properties': ['error', ...realClock] },
  },
);
