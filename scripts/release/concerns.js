/**
 * Decides which tests of the release check a changed file concerns. The source is selected by
 * folder, because each sweep imports most of it. A path that nothing here names concerns every test.
 *
 * A test is `{ part, file, uses }`. `uses` has the paths that the file and its helpers name.
 */

const inParts =
  (...parts) =>
  ({ part }) =>
    parts.includes(part);
const named = (pattern) => (test) => pattern.test(test.file);

/** The tests that start real processes. */
const PROCESSES = named(
  /^test\/(e2e|system|redis-clients|long(?!\/(bugbank|explore)))\/|\.(system|e2e)\./,
);
const SIMULATIONS = named(/simulat|bugbank/);
const COMMAND_LINE = named(/^test\/(cli|system)\//);
/** These tests read what a command prints, or type the commands that it advises. */
const OUTPUT = named(
  /^test\/(e2e\/(demo|node-deaths)|long\/(abandon-hosts|authority|lost-site-drill|usage-cost))\./,
);
const DASHBOARD = named(/^test\/(page\/|(e2e|long)\/(page|dashboard|demo)\.)/);
/** Tests in other parts that also archive, restore, undo or import. */
const BACKUPS = [
  inParts('backups'),
  named(/^test\/tools\/(archive|backup|formats|import)\/|undo|large-values/),
  named(/^test\/long\/(abandon-hosts|alerts|authority)\./),
];
/** These parts read no fixture. Any other test may find one by its folder, which `uses` does not show. */
const WITHOUT_FIXTURES = ['power-cuts', 'explore', 'seeds'];
const MANUAL = named(/^test\/(style|bench|tutorial|system)\//);

/**
 * The first row with a prefix of the changed path applies. A change also concerns the tests that
 * name its file, and the folder of test/ that mirrors its module.
 */
export const RULES = [
  [
    ['src/cli/views/', 'src/core/base/advice/'],
    [COMMAND_LINE, OUTPUT],
  ],
  [['src/cli/proof/'], [COMMAND_LINE, named(/^test\/e2e\/(demo|faults|simulate)\./)]],
  [['src/cli/job/'], [COMMAND_LINE, named(/^test\/long\/(authority|downtime)\./)]],
  [
    ['src/cli/', 'src/commands/', 'bin/', 'templates/'],
    [COMMAND_LINE, PROCESSES],
  ],
  [['src/page/', 'src/core/services/dashboard/'], [DASHBOARD]],
  [['src/core/tools/survey/'], [COMMAND_LINE, DASHBOARD, named(/usage|job-queues|queue-counts/)]],
  [['src/core/tools/kubernetes/'], []],
  [
    ['src/core/tools/rescue/', 'src/core/tools/undo/'],
    [COMMAND_LINE, PROCESSES, named(/bugbank/)],
  ],
  [
    ['src/core/tools/archive/', 'src/core/tools/object-store/'],
    [...BACKUPS, SIMULATIONS],
  ],
  [
    ['backup', 'files', 'formats', 'import', 'redis-transfer'].map((at) => `src/core/tools/${at}/`),
    [...BACKUPS, COMMAND_LINE, DASHBOARD, named(/usage|upgrade/)],
  ],
  [
    ['src/core/tools/simulator/', 'src/core/services/gateway-simulator/'],
    [
      SIMULATIONS,
      inParts('core', 'redis'),
      named(/^test\/(e2e\/(demo|testing)\.|tools\/archive\/)/),
    ],
  ],
  [
    ['src/core/management/', 'src/core/runtime/server/', 'src/core/io/certificates/'],
    [COMMAND_LINE, PROCESSES, named(/^test\/(management|services)\//)],
  ],
  [
    [
      'docs/',
      'examples/',
      'README.md',
      'ARCHITECTURE.md',
      'CONTRIBUTING.md',
      'CHANGELOG.md',
      'SECURITY.md',
    ],
    [MANUAL],
  ],
  [['deploy/'], [MANUAL, named(/alerts/)]],
  [['bench/'], [named(/^test\/bench\//)]],
  [['scripts/kubernetes/', 'scripts/check-kubernetes.js', 'test/vm/', '.ci/run'], []],
  [['scripts/release/concerns.js', 'scripts/upgrade.js'], []],
  [['scripts/emergency-guide.js'], [MANUAL]],
  [['test/compat/api.json'], [named(/^test\/compat\//)]],
  [['test/fixtures/'], [({ part }) => !WITHOUT_FIXTURES.includes(part)]],
  [['scripts/power-cuts/'], [inParts('power-cuts')]],
  [['test/screens/'], [COMMAND_LINE]],
  [['test/explore/', 'scripts/explore.js'], [named(/explore/)]],
  [['test/bugbank/'], [named(/bugbank|explore/)]],
];

const usesPath = (test, path) =>
  test.uses.some((used) => (used.endsWith('/') ? path.startsWith(used) : path === used));

function mirrorOf(path) {
  const module = /^src\/core\/(base\/|[^/]+\/[^/]+\/)/.exec(path)?.[1];
  return module === undefined ? undefined : `test/${module}`;
}

/**
 * `helpers` has the files of test/ that only test files load, so that `uses` shows every test that
 * depends on one.
 */
export function concerns(path, test, helpers) {
  if (path === test.file || usesPath(test, path)) return true;
  if (/^test\/.*\.test\.[jt]s$/.test(path)) return false;
  const rule = RULES.find(([prefixes]) => prefixes.some((prefix) => path.startsWith(prefix)));
  if (rule === undefined) return !helpers.has(path);
  const mirror = mirrorOf(path);
  if (mirror !== undefined && test.file.startsWith(mirror)) return true;
  return rule[1].some((selects) => selects(test));
}

/** The reason to run a test that has failed, if no later change concerns it. */
export const FAILED = 'it failed';

/**
 * Returns why a test must run, or undefined if its `result` is still valid. `changed` has the
 * paths that differ from the files with which it ran, and is undefined if those files are unknown.
 */
export function reasonToRun(test, { changed, node, helpers }) {
  const { result } = test;
  if (result === undefined) return 'it has no result';
  if (result.node !== node) return `it ran under Node ${result.node}`;
  if (changed === undefined) return 'it ran with files that Git no longer has';
  const path = changed.find((each) => concerns(each, test, helpers));
  if (path !== undefined) return `${path} has changed`;
  return result.failures.length > 0 ? FAILED : undefined;
}
