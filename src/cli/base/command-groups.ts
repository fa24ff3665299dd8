/**
 * The groups of commands, in the order in which a new user needs them.
 *
 * `omnikv help` and docs/commands.md (scripts/command-guide.js) are generated from this table.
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
    about: 'Create a cluster, run it, and remove it.',
    commands: ['demo', 'init', 'start', 'stop', 'destroy'],
  },
  {
    title: 'Keys and values',
    about: 'Store and read, one key or many.',
    commands: ['put', 'get', 'mget', 'incr', 'decr', 'cas', 'del', 'scan', 'shell', 'batch'],
  },
  {
    title: 'Coordinate',
    about: 'Change several keys at once, let keys expire, watch keys, and take locks.',
    commands: ['transaction', 'expire', 'watch', 'lock', 'lock list'],
  },
  {
    title: 'Look',
    about: 'See what the cluster does, and why.',
    commands: ['status', 'top', 'dashboard', 'clusters', 'why', 'explain'],
  },
  {
    title: 'Break it',
    about: 'Kill and pause nodes, cut or slow the links between them, and undo it.',
    commands: ['crash', 'recover', 'pause', 'resume', 'cut', 'heal', 'link', 'chaos'],
  },
  {
    title: 'Prove it',
    about: 'Load or partition the cluster, and check that its guarantees held.',
    commands: ['bench', 'scenario', 'check', 'verify', 'simulate'],
  },
  {
    title: 'Keep it running',
    about:
      'Run nodes and the Redis gateway as services, monitor and restart them, and limit the data.',
    commands: ['run', 'token', 'redis', 'metrics', 'restart', 'leader move', 'wait', 'quota'],
  },
  {
    title: 'Members',
    about: 'Add, remove and replace nodes while clients work; `member replace` after a lost disk.',
    commands: ['member list', 'member add', 'member remove', 'member replace'],
  },
  {
    title: 'Other hosts',
    about: 'Let nodes and clients on other hosts join, and take their access away.',
    commands: ['invite', 'join', 'access password', 'access list', 'access revoke'],
  },
  {
    title: 'Keep a copy',
    about: 'Back up and restore a cluster, and move keys in and out.',
    commands: ['backup', 'restore', 'export', 'import'],
  },
  {
    title: 'Files and shell',
    about: 'Read and check the files of the nodes, and set up your shell.',
    commands: ['config', 'logs', 'entries', 'completion'],
  },
];
