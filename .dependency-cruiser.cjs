/**
 * Which module may import what. `npm run layers` checks this table and rejects import cycles.
 *
 * - `imports`: modules, subfolders or files that the module may use.
 * - `types`: the same, with `import type` only.
 * - `node`: built-in modules, or ANY.
 * - `packages`: npm packages.
 *
 * Every module outside the page may also use src/core/base/.
 */

const ANY = ['[^/]+'];
const PORTS = 'platform/ports';
const BALLOT = 'omnipaxos/model/ballot';
const LINK_FAULT = 'wire/link-fault';
const DISK_FAULT = 'wire/disk-fault';
const REPLACE_FILE = 'platform/replace-file';
const NODE_VERSION = 'platform/node/node-version';
const REAL_TIME = 'platform/node/real-time';
const OWN_PROGRAMS = 'platform/programs/own-programs';
const WITHOUT_EXECA = 'platform/node/without-execa';

/** The folders of src/core/. A layer imports only those before it. */
const LAYERS = [
  'base',
  'logic',
  'io',
  'runtime',
  'management',
  'tools',
  'services',
  'entry-points',
];

// prettier-ignore
const MODULES = {
  codec:     { node: ['buffer', 'zlib'] },
  omnipaxos: {},
  kv:        { types: ['omnipaxos'] },
  lua:       {},
  rdb:       { imports: ['kv/model', 'kv/redis/stream'], types: ['kv'] },
  'redis-commands': { imports: ['kv', 'lua', 'rdb'] },
  'job-queues': { imports: ['kv/model', 'kv/redis'], types: ['kv', 'redis-commands/model'], node: ['crypto', 'zlib'] },
  machine:   { imports: ['kv/model/format-constants', 'kv/operations'], types: ['kv'], node: ['util'] },
  platform:  { node: ['child_process', 'crypto', 'fs', 'net', 'os', 'path', 'perf_hooks', 'process', 'timers', 'v8', 'vm'] },
  wire:      { imports: ['kv/model', 'kv/operations', 'kv/redis/snapshot-(parts|fragments)'], types: ['kv', 'omnipaxos'] },
  config:    { imports: ['omnipaxos', PORTS, LINK_FAULT, DISK_FAULT, 'platform/node/(directory-links|node-file-system)'], types: ['kv/model'], node: ['path', 'zlib'], packages: ['@iarna/toml', 'zod'] },
  certificates: { imports: ['kv/model', 'platform/node/node-file-system', REPLACE_FILE, OWN_PROGRAMS, WITHOUT_EXECA], types: ['config', PORTS], node: ['crypto', 'fs', 'path', 'stream/consumers'], packages: ['@peculiar/x509', 'reflect-metadata'] },
  storage:   { imports: ['kv/model/format-constants', 'wire', BALLOT, PORTS, REPLACE_FILE], types: ['omnipaxos'], packages: ['zod'] },
  founding:  { imports: ['certificates', 'kv/model'], node: ['crypto'] },
  transport: { imports: ['certificates/certificate-fields', 'wire', PORTS, REAL_TIME, 'platform/system', 'platform/memory/dead-buffers'], types: ['omnipaxos'], node: ['dns', 'events', 'http', 'net', 'tls'] },
  'port-services': { imports: ['certificates', 'founding', 'kv/model', 'platform/audit-log', 'wire/audit-details'], types: ['transport/port', 'wire/node-conditions'] },
  replica:   { imports: ['redis-commands', 'kv', 'omnipaxos', 'storage', 'wire', 'platform/audit-log', PORTS] },
  server:    { imports: ['certificates', 'config', 'founding', 'job-queues', 'kv', 'omnipaxos', 'platform', 'port-services', 'redis-commands/batch', 'replica', 'storage', 'transport', 'wire'], types: ['redis-commands/model'], node: ANY, packages: ['zod'] },
  library:   { imports: ['config', 'machine/data-codec', 'omnipaxos', 'platform', 'replica/protocol-log', 'storage', 'wire'], types: ['embedded'] },
  client:    { imports: ['redis-commands/batch', 'kv/model', 'kv/operations', 'transport', 'wire', PORTS, REAL_TIME, 'platform/node/node-random'], types: ['kv'], node: ['os', 'util'] },
  embedded:  { imports: ['certificates', 'client', 'config', 'kv', 'machine', 'platform', 'replica/outcomes/applied-commands', 'server', 'storage', 'transport', 'wire', BALLOT], types: ['replica'], node: ANY, packages: ['zod'] },
  checker:   { imports: ['client', 'kv/operations', REAL_TIME], types: ['kv', 'wire', PORTS] },
  load:      { imports: ['client', PORTS], types: ['kv'] },
  simulator: { imports: ['archive/(model|read|write)', 'object-store/store', 'checker', 'client/(callback-client|coordination|reads)', 'redis-commands/(batch|model/errors)', 'kv', 'machine', 'omnipaxos', 'replica', 'storage', 'transport/receipts', 'wire', PORTS], types: ['client', 'redis-commands/model'] },
  admin:     { imports: ['client', 'config', 'kv/model', 'kv/execute/execute-authority', 'wire/(archive-summary|client-traffic|node-conditions)', 'platform/node/(node-random|scrypt)', 'redis-commands/batch', BALLOT, LINK_FAULT, DISK_FAULT, REAL_TIME], types: ['kv', 'wire'], node: ['crypto'] },
  cluster:   { imports: ['admin', 'certificates', 'client', 'config', 'founding', 'redis-commands/batch', 'platform', 'port-services', 'storage', 'transport/port', BALLOT], types: ['kv', 'wire'], node: ANY, packages: ['execa', 'minimatch', 'proper-lockfile', 'zod'] },
  api:       { imports: ['client', 'cluster/directory', NODE_VERSION] },
  replicate: { imports: ['backup/machine-source', 'embedded', 'files/output', 'machine'] },
  files:     { imports: ['cluster/directory/cluster-home', 'platform'], node: ANY, packages: ['execa'] },
  'object-store': { imports: ['files', 'platform'], node: ANY, packages: ['@aws-sdk/client-s3', '@aws-sdk/credential-provider-node', '@smithy/core', 'age-encryption', 'agent-base', 'debug', 'http-proxy-agent', 'https-proxy-agent'] },
  'redis-transfer': { imports: ['client/(client|large-batches)', 'redis-commands/batch', 'redis-commands/execution/redis-overlay', 'redis-commands/model/cluster-slots', 'files', 'kv/model', 'kv/redis', 'rdb'], types: ['client', 'job-queues', 'redis-commands'], node: ['net', 'timers', 'tls'] },
  survey:    { imports: ['job-queues', 'redis-commands/batch', 'redis-transfer'] },
  formats:   { imports: ['files', 'kv/model', 'kv/redis/(libraries|native-keys)', 'rdb', 'redis-transfer/(key-piece|piece-edits)'], node: ['buffer', 'stream', 'util', 'v8'], packages: ['@streamparser/json', 'csv-parse', 'zod'] },
  backup:    { imports: ['certificates', 'client', 'cluster', 'config/(backups-file|cluster-layout|network-config)', 'files', 'formats', 'kv', 'machine', 'object-store', 'platform', 'replica/outcomes/recorded-outcomes', 'storage', 'redis-transfer/piece-edits', 'wire', BALLOT], types: ['config', 'embedded/restore', 'omnipaxos', 'redis-transfer'], node: ['crypto', 'path', 'timers'] },
  import:    { imports: ['backup', 'client', 'files', 'formats', 'kv', 'redis-commands', 'redis-transfer', 'wire', REAL_TIME], types: ['object-store', PORTS], node: ['crypto', 'timers', 'v8'], packages: ['zod'] },
  archive:   { imports: ['backup', 'client/archive-calls', 'cluster/(directory|renewal/error-kinds)', 'config/(backup-config|bucket-variables)', 'files', 'founding', 'kv', 'object-store', 'storage/format', 'wire'], types: ['client', 'config'], node: ['crypto', 'events', 'fs', 'os', 'path', 'stream', 'timers', 'zlib'], packages: ['proper-lockfile'] },
  rescue:    { imports: ['admin', 'archive', 'backup', 'certificates', 'cluster', 'config', 'files', 'founding', 'kv/model', 'object-store', 'platform', 'storage/index', 'transport/port', BALLOT], types: ['kv', 'wire'], node: ['fs', 'os', 'path'], packages: ['zod'] },
  undo:      { imports: ['wire/kept-flushes', 'archive/index', 'backup/index', 'client/archive-calls', 'kv/command-parts', 'kv/kv-state-machine', 'kv/operations', 'storage/format/storage-errors', 'import/index', 'job-queues/index', 'kv/model', 'kv/redis', 'redis-commands/batch', 'redis-transfer'], types: ['client', 'kv', 'object-store', 'redis-commands/model', 'wire'], node: ['crypto', 'timers'], packages: ['zod'] },
  kubernetes: { imports: ['certificates/credentials', 'client/kv/kv-handle', 'cluster', 'config/redis-config', 'founding', REAL_TIME], node: ['crypto', 'events', 'fs', 'http', 'https', 'net', 'stream/consumers', 'tls'], packages: ['zod'] },
  'redis-gateway': { imports: ['server/monitor/(exposition|gateway-health)', 'kv/digest', 'certificates', 'redis-commands', 'kv/redis', 'client', 'cluster', 'config', 'transport', 'platform', 'kv/execute', 'kv/model', 'kv/operations', 'wire/client-traffic'], types: ['wire'], node: ANY },
  'gateway-simulator': { imports: ['client', 'kv', 'redis-commands/batch', 'redis-gateway/(gateway|model)', 'simulator'], types: ['redis-commands/model', 'redis-gateway', 'wire'], node: ['stream', 'timers'] },
  archiver:  { imports: ['archive', 'cluster', 'config', 'object-store/index', 'platform'], types: ['client', 'wire'], node: ['events', 'fs', 'util'] },
  dashboard: { imports: ['admin', 'client', 'cluster', 'job-queues', 'kv/model', 'platform', 'redis-commands/model/glob', 'redis-transfer', 'survey'], node: ANY, packages: ['execa', 'zod'] },
  testing:   { imports: ['admin', 'api', 'checker', 'client', 'cluster', 'embedded/calls', 'kv/model/format-constants', 'kv/operations', 'machine', 'omnipaxos/model', 'simulator', 'storage/memory-storage', NODE_VERSION, OWN_PROGRAMS, REAL_TIME, WITHOUT_EXECA], types: ['storage'], node: ANY },
  development: { imports: ['cluster', 'config', 'platform', 'redis-gateway/index', 'testing/(spawn-reaper|test-directory)', 'transport/port'], node: ['fs'], packages: ['zod'] },

  cli:       { imports: ['admin', 'archive', 'backup', 'checker', 'client', 'cluster', 'config', 'dashboard', 'files', 'formats', 'founding', 'gateway-simulator', 'import', 'kv', 'load', 'object-store', 'platform', 'rescue', 'simulator', 'storage', 'survey', 'testing', 'redis-transfer', 'undo', 'wire', BALLOT], node: ANY, packages: ['@oclif/core', 'execa', 'zod'] },
  commands:  { imports: ['checker/recording', 'cli', 'config', 'platform', 'kv/operations', '(admin|archive|backup|checker|client|cluster|dashboard|development|files|formats|founding|gateway-simulator|import|load|object-store|rdb|redis-gateway|redis-transfer|rescue|simulator|storage|survey|testing)/index'], types: ['kv', 'wire'], node: ANY, packages: ['@oclif/core'] },
  page:      { imports: ['text'], types: ['admin', 'dashboard'], packages: ['preact', 'uplot'] },
  playground: { imports: ['omnipaxos', 'page/draw', 'simulator/base/describe-message', 'storage/memory-storage'], packages: ['preact'] },
};

const SHARED_FILES = '^src/core/base/(advice/|limits/|text/)?[^/]+$';
const SHARED = [SHARED_FILES, pathOf('codec')];

function pathOf(name) {
  const parent = /^(cli|commands|page|playground)\b/.test(name) ? 'src' : 'src/core/[^/]+';
  return `^${parent}/${name}(/|[.]ts$)`;
}

function forbid(name, from, to) {
  return { name, severity: 'error', from, to };
}

function rulesOf([name, { imports = [], types = [], node = [], packages = [] }]) {
  const from = { path: pathOf(name) };
  const allowed = [
    ...[name, ...imports].map(pathOf),
    ...(name === 'page' ? [] : SHARED),
    ...node.map((module) => `^(node:)?${module}(/promises)?$`),
    ...packages.map((module) => `node_modules/(@types/)?${module}/`),
  ];
  const typesOnly = types.map(pathOf);
  return [
    forbid(`${name}-may-not-import`, from, { pathNot: [...allowed, ...typesOnly] }),
    ...typesOnly.map((path) => {
      const to = { path, pathNot: allowed, dependencyTypesNot: ['type-only'] };
      return forbid(`${name}-may-import-types-only`, from, to);
    }),
  ];
}

function ruleOfLayer(layer, at) {
  const to = { path: '^src/core/', pathNot: `^src/core/(${LAYERS.slice(0, at + 1).join('|')})/` };
  return forbid(`${layer}-imports-a-higher-layer`, { path: `^src/core/${layer}/` }, to);
}

const LISTED = [
  ...Object.keys(MODULES).map(pathOf),
  pathOf('limits'),
  SHARED_FILES,
  '^src/core/index[.]ts$',
];

module.exports = {
  forbidden: [
    forbid('files-form-a-cycle', {}, { circular: true }),
    forbid('unresolvable', {}, { couldNotResolve: true }),
    forbid('module-is-not-in-the-table', { path: '^src/', pathNot: LISTED }, {}),
    forbid('core-imports-a-user-interface', { path: '^src/core/' }, { path: '^src/(?!core/)' }),
    forbid(
      'shared-file-imports-a-module',
      { path: SHARED_FILES, pathNot: pathOf('package-path') },
      { pathNot: SHARED_FILES },
    ),
    forbid('use-execa', { pathNot: pathOf(WITHOUT_EXECA) }, { path: '^(node:)?child_process$' }),
    ...LAYERS.map(ruleOfLayer),
    ...Object.entries(MODULES).flatMap(rulesOf),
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
