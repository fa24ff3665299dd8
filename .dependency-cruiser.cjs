/**
 * Who may import what: the table of ARCHITECTURE.md, room by room.
 *
 * A room that is not in the table may import nothing of the others, so that a new room has to be
 * written down here first. `types` means: `import type` only.
 */

const PORTS = '^src/core/platform/ports/index[.]ts$';
/** What can be wrong with a link: values and types, without imports. */
const LINK_FAULT = '^src/core/wire/link-fault[.]ts$';
const LEAVES =
  '^src/core/(errors|package-path|error-ids|system-error|exit-status|limits|assert|membership|bytes|text|endpoint)[.]ts$';
/** The order of ballots and logs: pure, and there must be one only. */
const BALLOT = '^src/core/omnipaxos/model/ballot[.]ts$';
const CLOCK = '^src/core/platform/node/node-clock[.]ts$';
const room = (name) => `^src/core/${name}/`;

/** room → what it may import besides itself, the leaves and npm packages named in `packages`. */
const ROOMS = {
  omnipaxos: {},
  codec: { node: ['zlib'] },
  kv: { core: [room('codec')], types: [room('omnipaxos')] },
  library: { core: ['^src/core/'] },
  config: {
    // The default FileSystem of `withToml`: the library's user has no port at hand.
    core: [room('omnipaxos'), PORTS, LINK_FAULT, '^src/core/platform/node/node-file-system[.]ts$'],
    // Computations only: paths and checksums. Files come through the port.
    node: ['path', 'zlib'],
    packages: ['@iarna/toml', 'zod'],
  },
  platform: {
    node: [
      ...['fs', 'net', 'crypto', 'perf_hooks', 'timers', 'path', 'os', 'process', 'child_process'],
    ],
  },
  wire: {
    // R5: client, server and codecs check a key and a value by the same function.
    core: [room('codec'), room('kv/operations'), room('kv/model')],
    types: [room('omnipaxos'), room('kv')],
  },
  storage: { core: [room('codec'), room('wire'), BALLOT, PORTS], types: [room('omnipaxos')] },
  replica: {
    core: [room('codec'), room('omnipaxos'), room('kv'), room('storage'), room('wire'), PORTS],
  },
  transport: { core: [room('wire'), PORTS], types: [room('omnipaxos')], node: ['net'] },
  server: {
    core: ['^src/core/(omnipaxos|kv|config|platform|wire|storage|replica|transport)/'],
    node: ['.*'],
  },
  client: {
    core: [
      room('wire'),
      room('kv/operations'),
      room('transport'),
      PORTS,
      room('kv/model'),
      '^src/core/platform/node/node-(clock|random|scheduler)[.]ts$',
    ],
    types: [room('kv')],
    // Recognizes bytes and promises from any realm.
    node: ['util'],
  },
  admin: {
    core: [room('config'), room('client'), BALLOT, LINK_FAULT],
    types: [room('wire')],
    node: ['timers'],
  },
  cluster: {
    // init makes the data directories through the storage's door; the wire carries NodeStatus.
    core: [...['admin', 'config', 'client', 'platform', 'storage'].map(room), BALLOT],
    types: [room('wire'), room('kv')],
    node: ['.*'],
    packages: ['execa', 'proper-lockfile'],
  },
  api: {
    core: [
      room('client'),
      room('compat'),
      '^src/core/cluster/directory/(find-cluster|connect-to-cluster)[.]ts$',
    ],
  },
  dashboard: {
    core: [room('admin'), room('cluster'), room('client'), room('platform')],
    node: ['.*'],
    packages: ['execa'],
  },
  testing: {
    core: [
      room('admin'),
      room('cluster'),
      room('api'),
      room('client'),
      room('checker'),
      // A seed means the same faults as in `omnikv chaos`.
      '^src/core/simulator/base/seed[.]ts$',
    ],
    node: ['.*'],
  },
  // Between the files of nodes and those of a person; it makes clusters through the cluster room.
  backup: {
    core: [...['cluster', 'client', 'kv', 'storage', 'wire', 'platform'].map(room), BALLOT],
    node: ['path', 'timers'],
  },
  load: { core: [room('client'), PORTS], types: [room('kv')] },
  // recording.ts wraps a client to record its history.
  checker: { core: [room('client'), CLOCK], types: [room('kv'), room('wire'), PORTS] },
  simulator: {
    core: [
      ...['omnipaxos', 'kv', 'codec', 'wire', 'storage', 'replica', 'checker'].map(room),
      PORTS,
      // The client itself, without promises and sockets.
      '^src/core/client/callback-client[.]ts$',
    ],
    types: [room('client')],
  },
};

function allowedOf(rule) {
  return [LEAVES, room('codec'), ...(rule.core ?? [])];
}

function rulesOf(name, rule) {
  const own = room(name);
  const allowed = allowedOf(rule);
  const allowedTypes = [...allowed, ...(rule.types ?? [])];
  const rules = [
    {
      name: `${name}-imports`,
      comment: `src/core/${name} may import only what ARCHITECTURE.md says.`,
      severity: 'error',
      from: { path: own },
      to: { path: '^src/', pathNot: [own, ...allowedTypes] },
    },
    {
      name: `${name}-node-modules`,
      comment: `src/core/${name}: only these node: modules: ${(rule.node ?? ['none']).join(', ')}.`,
      severity: 'error',
      from: { path: own },
      to: {
        dependencyTypes: ['core'],
        ...(rule.node
          ? { pathNot: rule.node.map((module) => `^(node:)?${module}(/promises)?$`) }
          : {}),
      },
    },
    {
      name: `${name}-packages`,
      comment: `src/core/${name}: npm packages: ${(rule.packages ?? ['none']).join(', ')}.`,
      severity: 'error',
      from: { path: own },
      to: {
        path: 'node_modules/',
        pathNot: (rule.packages ?? ['(none)']).map((name) => `node_modules/${name}/`),
        dependencyTypesNot: ['core'],
      },
    },
  ];
  if (rule.types) {
    rules.push({
      name: `${name}-types-only`,
      comment: `src/core/${name} may see the types of these rooms, never their code.`,
      severity: 'error',
      from: { path: own },
      to: { path: rule.types, pathNot: allowed, dependencyTypesNot: ['type-only'] },
    });
  }
  return rules;
}

module.exports = {
  forbidden: [
    {
      name: 'no-circular',
      comment: 'Two files that need each other are one file, or a third is missing.',
      severity: 'error',
      from: {},
      to: { circular: true, viaOnly: { dependencyTypesNot: ['type-only'] } },
    },
    {
      name: 'leaves-import-leaves',
      severity: 'error',
      from: { path: LEAVES },
      to: { pathNot: LEAVES },
    },
    {
      name: 'every-room-is-in-the-table',
      comment: 'A new room is written into the table first.',
      severity: 'error',
      from: { path: '^src/core/[^/]+/', pathNot: Object.keys(ROOMS).map(room) },
      to: {},
    },
    {
      name: 'commands-use-the-rooms-with-a-door',
      comment:
        'The face: backup, client, cluster, config, load, storage (inspection) and the leaves.',
      severity: 'error',
      from: { path: '^src/(commands|cli)/' },
      to: {
        path: '^src/core/',
        pathNot: [
          LEAVES,
          room('admin'),
          room('backup'),
          room('client'),
          room('cluster'),
          room('config'),
          room('dashboard'),
          room('load'),
          room('storage'),
          room('platform'),
          room('simulator'),
          room('checker'),
          // `omnikv demo` is a cluster of which nothing may stay.
          room('testing'),
          '^src/core/kv/',
          room('kv/operations'),
          '^src/core/wire/',
        ],
      },
    },
    {
      name: 'commands-see-types-of-values-only',
      comment: 'Values and statuses cross the door as types; encoding is the work of the client.',
      severity: 'error',
      // `log show` decodes the entries that it reads from the files.
      from: { path: '^src/(commands|cli)/', pathNot: '^src/cli/views/log-entry[.]ts$' },
      to: {
        path: '^src/core/(kv|wire)/',
        pathNot: room('kv/operations'),
        dependencyTypesNot: ['type-only'],
      },
    },
    {
      name: 'core-has-no-face',
      comment: 'All that works without a face must not know the face.',
      severity: 'error',
      from: { path: '^src/core/' },
      to: { path: '^src/(commands|cli)/' },
    },
    {
      name: 'a-room-is-entered-by-its-door',
      comment: 'Commands see what a room shows in its index.ts, and not its files.',
      severity: 'error',
      from: { path: '^src/commands/' },
      to: {
        path: '^src/core/(admin|client|cluster|dashboard|storage|load|simulator|checker)/',
        pathNot: 'index[.]ts$',
      },
    },
    {
      name: 'the-page-sees-types-only',
      comment: 'The dashboard sends scenes; a browser has no use for the code that makes them.',
      severity: 'error',
      from: { path: '^src/page/' },
      to: { path: '^(src|dist)/', pathNot: '^src/page/', dependencyTypesNot: ['type-only'] },
    },
    {
      name: 'the-page-takes-in-preact-alone',
      severity: 'error',
      from: { path: '^src/page/' },
      to: { path: 'node_modules/', pathNot: 'node_modules/preact/' },
    },
    {
      name: 'nobody-imports-the-page',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/page/' },
      to: { path: '^src/page/' },
    },
    {
      name: 'src-does-not-import-tests',
      severity: 'error',
      from: { path: '^src/' },
      to: { path: '^(test|bench|scripts)/' },
    },
    {
      name: 'no-unresolvable',
      severity: 'error',
      from: {},
      to: { couldNotResolve: true },
    },
    ...Object.entries(ROOMS).flatMap(([name, rule]) => rulesOf(name, rule)),
  ],
  options: {
    doNotFollow: { path: 'node_modules' },
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    enhancedResolveOptions: {
      exportsFields: ['exports'],
      conditionNames: ['import', 'node', 'default', 'types'],
      extensions: ['.ts', '.tsx', '.js', '.cjs', '.json'],
    },
  },
};
