/**
 * The groups of commands. The first has the six that a new user needs, and the last two are for faults and tests.
 *
 * `omnikv help --all` and docs/reference/commands.md (scripts/command-guide.js) are generated from this table.
 * Every visible command is in exactly one group, under the name that the user types.
 */

export interface CommandGroup {
  readonly title: string;
  readonly about: string;
  readonly commands: readonly string[];
}

export const COMMAND_GROUPS: readonly CommandGroup[] = [
  {
    title: 'First steps',
    about: 'Create and start a cluster, write and read a key, and kill and recover a node.',
    commands: ['init', 'start', 'put', 'get', 'crash', 'recover'],
  },
  {
    title: 'Everyday use',
    about: 'Run a server for development, look at a cluster, list and remove keys, and stop it.',
    commands: ['dev', 'status', 'del', 'scan', 'dashboard', 'stop'],
  },
  {
    title: 'Keys',
    about: 'Count, let keys expire, read or change several keys at once, and limit their size.',
    commands: ['mget', 'incr', 'decr', 'cas', 'expire', 'transaction', 'shell', 'batch', 'quota'],
  },
  {
    title: 'Coordination',
    about: 'Watch keys, and take locks.',
    commands: ['watch', 'lock', 'lock list'],
  },
  {
    title: 'Setup',
    about: 'Try, list and remove clusters, and run nodes and the Redis gateway as services.',
    commands: ['demo', 'destroy', 'clusters', 'run', 'redis', 'keygen', 'completion'],
  },
  {
    title: 'Diagnosis',
    about: 'See what the cluster does, and why.',
    commands: ['why', 'explain', 'top', 'queues', 'usage', 'metrics', 'logs', 'entries', 'config'],
  },
  {
    title: 'Maintenance',
    about: 'Restart and upgrade nodes while clients work, and complete a move.',
    commands: ['restart', 'leader move', 'upgrade', 'upgrade finish', 'adopt'],
  },
  {
    title: 'Backups',
    about: 'Back up the data, undo a flush, go on after a disaster, and move keys in and out.',
    commands: ['backup', 'undo', 'rescue', 'restore', 'export', 'import', 'replaced'],
  },
  {
    title: 'Members',
    about: 'Add, remove and replace nodes while clients work; `member replace` after a lost disk.',
    commands: ['member list', 'member add', 'member remove', 'member replace', 'member abandon'],
  },
  {
    title: 'Other hosts',
    about: 'Let nodes and clients on other hosts join, and take their access away.',
    commands: ['invite', 'join', 'token', 'access password', 'access list', 'access revoke'],
  },
  {
    title: 'Authority',
    about:
      'Replace the certificate authority while clients work, so that its old key is worthless.',
    commands: [
      'authority',
      'authority replace',
      'authority rotate',
      'authority renew',
      'authority switch',
      'authority finish',
    ],
  },
  {
    title: 'Faults',
    about: 'Inject faults other than a crash, and undo them.',
    commands: ['pause', 'resume', 'cut', 'heal', 'link', 'disk', 'chaos'],
  },
  {
    title: 'Testing',
    about: 'Load or partition the cluster, and check that its guarantees held.',
    commands: ['bench', 'scenario', 'wait', 'check', 'verify', 'simulate', 'playground'],
  },
];
