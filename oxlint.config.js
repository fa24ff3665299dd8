/**
 * The lint rules, for oxlint. Each ban gives its reason in its message.
 *
 * The pure modules see no clock, randomness, timer or node: module, so that the same inputs give the
 * same outputs (rule A1 in src/core/RULES.md).
 */

const errors = (names) => Object.fromEntries(names.map((name) => [name, 'error']));
const bannedSyntax = (...bans) => ({ 'eslint-js/no-restricted-syntax': ['error', ...bans] });

const promiseFreeModules = [
  'src/core/base/codec/**/*.ts',
  'src/core/log/{omnipaxos,wire}/**/*.ts',
  'src/core/store/**/*.ts',
  'src/lab/{simulator,checker}/**/*.ts',
];
const pureModules = [
  'src/core/log/{omnipaxos,storage}/**/*.ts',
  'src/core/store/kv/**/*.ts',
  'src/core/node/replica/**/*.ts',
  'src/features/redis/{engine,lua}/**/*.ts',
  'src/features/*/replica/**/*.ts',
  'src/lab/{simulator,load,checker}/**/*.ts',
];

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
const noUnawaitedProperty = {
  selector:
    'ExpressionStatement > CallExpression[callee.object.name="fc"][callee.property.name="assert"]',
  message: 'Await the property, or its test passes before anything is checked.',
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

/** The strict and stylistic sets of typescript-eslint, without the rules that need types. */
const syntaxRules = {
  ...errors([
    'no-array-constructor',
    'no-empty-function',
    'no-unused-expressions',
    'no-useless-constructor',
    'prefer-rest-params',
    'prefer-spread',
    'typescript/adjacent-overload-signatures',
    'typescript/array-type',
    'typescript/ban-tslint-comment',
    'typescript/class-literal-property-style',
    'typescript/consistent-generic-constructors',
    'typescript/consistent-indexed-object-style',
    'typescript/consistent-type-assertions',
    'typescript/consistent-type-definitions',
    'typescript/no-confusing-non-null-assertion',
    'typescript/no-duplicate-enum-values',
    'typescript/no-dynamic-delete',
    'typescript/no-explicit-any',
    'typescript/no-extra-non-null-assertion',
    'typescript/no-extraneous-class',
    'typescript/no-inferrable-types',
    'typescript/no-invalid-void-type',
    'typescript/no-misused-new',
    'typescript/no-namespace',
    'typescript/no-non-null-asserted-nullish-coalescing',
    'typescript/no-non-null-asserted-optional-chain',
    'typescript/no-require-imports',
    'typescript/no-this-alias',
    'typescript/no-unnecessary-type-constraint',
    'typescript/no-unsafe-declaration-merging',
    'typescript/no-unsafe-function-type',
    'typescript/no-wrapper-object-types',
    'typescript/prefer-as-const',
    'typescript/prefer-for-of',
    'typescript/prefer-function-type',
    'typescript/prefer-literal-enum-member',
    'typescript/prefer-namespace-keyword',
    'typescript/triple-slash-reference',
  ]),
  'no-unused-vars': ['error', { argsIgnorePattern: '^_', ignoreRestSiblings: true }],
  'typescript/ban-ts-comment': ['error', { minimumDescriptionLength: 10 }],
  'typescript/consistent-type-imports': [
    'error',
    { fixStyle: 'inline-type-imports', prefer: 'type-imports' },
  ],
  'typescript/no-empty-object-type': [
    'error',
    { allowInterfaces: 'with-single-extends', allowWithName: '^AsyncDisposable$' },
  ],
};

/** The rules of those sets that need type information. */
const typeRules = {
  ...errors([
    'typescript/await-thenable',
    'typescript/dot-notation',
    'typescript/no-array-delete',
    'typescript/no-base-to-string',
    'typescript/no-deprecated',
    'typescript/no-duplicate-type-constituents',
    'typescript/no-floating-promises',
    'typescript/no-for-in-array',
    'typescript/no-generated-empty-object-type',
    'typescript/no-implied-eval',
    'typescript/no-meaningless-void-operator',
    'typescript/no-misused-promises',
    'typescript/no-misused-spread',
    'typescript/no-mixed-enums',
    'typescript/no-redundant-type-constituents',
    'typescript/no-unnecessary-boolean-literal-compare',
    'typescript/no-unnecessary-template-expression',
    'typescript/no-unnecessary-type-arguments',
    'typescript/no-unnecessary-type-assertion',
    'typescript/no-unnecessary-type-conversion',
    'typescript/no-unnecessary-type-parameters',
    'typescript/no-unsafe-argument',
    'typescript/no-unsafe-assignment',
    'typescript/no-unsafe-call',
    'typescript/no-unsafe-enum-comparison',
    'typescript/no-unsafe-member-access',
    'typescript/no-unsafe-return',
    'typescript/no-unsafe-unary-minus',
    'typescript/no-useless-default-assignment',
    'typescript/non-nullable-type-assertion-style',
    'typescript/only-throw-error',
    'typescript/prefer-find',
    'typescript/prefer-includes',
    'typescript/prefer-nullish-coalescing',
    'typescript/prefer-optional-chain',
    'typescript/prefer-promise-reject-errors',
    'typescript/prefer-readonly',
    'typescript/prefer-reduce-type-parameter',
    'typescript/prefer-regexp-exec',
    'typescript/prefer-return-this-type',
    'typescript/prefer-string-starts-ends-with',
    'typescript/related-getter-setter-pairs',
    'typescript/require-await',
    'typescript/unbound-method',
    'typescript/use-unknown-in-catch-callback-variable',
  ]),
  'typescript/no-confusing-void-expression': ['error', { ignoreArrowShorthand: true }],
  'typescript/no-unnecessary-condition': ['error', { allowConstantLoopConditions: true }],
  'typescript/restrict-plus-operands': [
    'error',
    {
      allowAny: false,
      allowBoolean: false,
      allowNullish: false,
      allowNumberAndString: false,
      allowRegExp: false,
    },
  ],
  'typescript/restrict-template-expressions': ['error', { allowNumber: true, allowBoolean: true }],
  'typescript/return-await': ['error', 'error-handling-correctness-only'],
  'typescript/switch-exhaustiveness-check': ['error', { considerDefaultExhaustiveForUnions: true }],
};

export default {
  plugins: ['typescript', 'import'],
  jsPlugins: [{ name: 'eslint-js', specifier: 'oxlint-plugin-eslint' }],
  categories: { correctness: 'off' },
  env: { builtin: true },
  options: { typeAware: true, reportUnusedDisableDirectives: 'error' },
  ignorePatterns: [
    '**/dist/',
    'build/',
    'coverage/',
    'reports/',
    'reference/',
    'test/compat/releases/',
    '**/node_modules/',
    '**/*.d.ts',
  ],
  rules: errors([
    'eqeqeq',
    'no-var',
    'prefer-const',
    'object-shorthand',
    'import/no-mutable-exports',
  ]),
  overrides: [
    {
      files: ['**/*.ts', '**/*.tsx'],
      rules: { ...syntaxRules, ...bannedSyntax(noDefaultExport, noEnum, noInheritance) },
    },
    {
      // Type information takes most of the linter's time, so only the product gets these rules.
      files: ['src/**/*.ts', 'src/**/*.tsx'],
      rules: typeRules,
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
      rules: bannedSyntax(noDefaultExport, noEnum, noInheritance, ...noPromise),
    },
    {
      files: ['src/core/*/{codec,wire}/**/*.ts'],
      excludeFiles: ['src/core/base/codec/checksum.ts', 'src/core/base/codec/byte-string.ts'],
      rules: {
        'no-restricted-imports': [
          'error',
          {
            patterns: [
              {
                group: ['node:*'],
                message: 'Bytes in, values out: only checksum.ts and byte-string.ts need Node.',
              },
            ],
          },
        ],
      },
    },
    {
      // oclif needs a subclass as the default export of each command, and the JSON tokenizer is
      // customised by subclassing.
      files: [
        'src/commands/**/*.ts',
        'src/**/cli/**/*.ts',
        'src/features/transfer/formats/json-parser.ts',
      ],
      rules: bannedSyntax(noEnum),
    },
    {
      files: ['*.config.ts', 'test/**/*.ts'],
      rules: bannedSyntax(noEnum, noDisabledTest, noUnawaitedProperty),
    },
    {
      files: ['test/**/*.ts'],
      excludeFiles: ['test/support/until.ts'],
      rules: { 'no-restricted-properties': ['error', ...realClock] },
    },
  ],
};
