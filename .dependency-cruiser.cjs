/**
 * Which folder of src/ may import which, type imports included. `npm run layers` checks this table, and
 * rejects import cycles. oxlint.config.js keeps clocks, timers and randomness out of the pure modules.
 */

const BASE = 'core/base';
const FEATURE = ['core', 'cli'];

// prettier-ignore
const FOLDERS = {
  [BASE]:              [],
  'core/log':          [BASE],
  'core/store':        [BASE, 'core/log'],
  'core/config':       [BASE, 'core/(log|store)'],
  'core/transport':    [BASE, 'core/(log|store)'],
  'core/node':         [BASE, 'core/(log|store|config|transport)'],
  'core/client':       [BASE, 'core/(log|store|transport)'],
  'core/admin':        [BASE, 'core/(log|store|config|client)'],
  'core/cluster':      [BASE, 'core/(log|store|config|transport|client|admin)'],
  'core/files':        [BASE, 'core/cluster'],
  'core/api':          [BASE, 'core/(client|cluster)'],
  cli:                 ['core'],

  'features/hosts':    FEATURE,
  'features/redis':    [...FEATURE, 'features/hosts'],
  'features/queues':   [...FEATURE, 'features/redis'],
  'features/backup':   [...FEATURE, 'features/(hosts|redis)'],
  'features/transfer': [...FEATURE, 'features/(redis|queues|backup)'],
  'features/machine':  [...FEATURE, 'features/(hosts|backup)'],
  'features/monitor':  [...FEATURE, 'features/(hosts|redis|queues|backup)'],

  lab:                 [...FEATURE, 'features'],
  commands:            [...FEATURE, 'features', 'lab'],
};

/**
 * The files directly in src/features/ are the lists of the features, and those directly in src/ are
 * the entry points. The table lets only the lab and the commands import a list, and the
 * command line may import these.
 */
const LISTS_OF_CLI = '^src/features/(cluster|client)[.]ts$';
const LIST = '^src/features/[^/]+$';
const COMMANDS_LIST = '^src/features/commands[.]ts$';
const ENTRY_POINT = '^src/[^/]+$';

/** These modules compute the same on every node and in the simulator, so they import no I/O. */
const PURE = [
  'core/log/(omnipaxos|wire)',
  'core/store',
  'core/node/replica',
  'features/redis/(engine|lua|rdb)',
  'features/[^/]+/replica',
];
const USABLE_BY_PURE = [
  ...PURE,
  'core/log/storage',
  'core/base/(?!platform/)',
  'core/base/platform/(ports|audit-log)',
];

const inSource = (folder) => `^src/${folder}`;
const inFolder = (folder) => `^src/${folder}/`;
const forbid = (name, from, to) => ({ name, severity: 'error', from, to });

module.exports = {
  forbidden: [
    forbid('files-form-a-cycle', {}, { circular: true }),
    forbid('unresolvable', {}, { couldNotResolve: true }),
    forbid(
      'folder-is-not-in-the-table',
      { path: '^src/(?!(features/)?[^/]+$)', pathNot: Object.keys(FOLDERS).map(inFolder) },
      {},
    ),
    ...Object.entries(FOLDERS).map(([folder, usable]) =>
      forbid(
        `${folder.replace('/', '-')}-may-not-import`,
        { path: inFolder(folder) },
        {
          path: '^src/',
          pathNot: [
            ...[folder, ...usable].map(inFolder),
            ...(folder === 'cli' ? [LISTS_OF_CLI] : []),
          ],
        },
      ),
    ),
    forbid(
      'list-may-not-import',
      { path: LIST },
      { path: '^src/', pathNot: '^src/(core|cli|features/[^/]+)/' },
    ),
    forbid('entry-point-may-not-import', { path: ENTRY_POINT }, { path: '^src/(lab|commands)/' }),
    forbid(
      'only-commands-import-the-cli',
      { path: '^src/', pathNot: ['/cli/', '^src/commands/', COMMANDS_LIST] },
      { path: ['^src/.*cli/', COMMANDS_LIST] },
    ),
    forbid(
      'pure-module-imports-io',
      { path: PURE.map(inFolder) },
      { pathNot: USABLE_BY_PURE.map(inSource) },
    ),
    forbid('use-execa', { pathNot: '/without-execa[.]ts$' }, { path: '^(node:)?child_process$' }),
  ],
  options: {
    doNotFollow: { path: 'node_modules' },
    tsPreCompilationDeps: true,
    enhancedResolveOptions: {
      exportsFields: ['exports'],
      conditionNames: ['import', 'node', 'default', 'types'],
      extensions: ['.ts', '.tsx', '.js', '.cjs', '.json'],
    },
  },
};
