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
    title: 'Redis clients',
    about: 'Let programs use the cluster through their Redis client.',
    commands: ['redis'],
  },
  {
    title: 'Look',
    about: 'See what the cluster does, and why.',
    commands: ['status', 'top', 'dashboard', 'clusters', 'why', 'explain'],
  },
  {
    title: 'Break it',
    about: 'Kill and pause nodes, and bring them back.',
    commands: ['crash', 'recover', 'pause', 'resume', 'chaos'],
  },
  {
    title: 'Network faults',
    about: 'Cut links between nodes, or make them slow and lossy.',
    commands: ['cut', 'heal', 'link', 'scenario'],
  },
  {
    title: 'Prove it',
    about: 'Load the cluster, and check that its guarantees held.',
    commands: ['bench', 'check', 'verify', 'simulate'],
  },
  {
    title: 'Keep it running',
    about: 'Restart nodes, transfer leadership and limit the data while clients work.',
    commands: ['restart', 'leader move', 'wait', 'quota'],
  },
  {
    title: 'Deploy',
    about: 'Run a node under systemd or in a container, and monitor it.',
    commands: ['run', 'token', 'metrics'],
  },
  {
    title: 'Members',
    about: 'Add, remove and replace nodes while clients work; `member replace` after a lost disk.',
    commands: ['member list', 'member add', 'member remove', 'member replace'],
  },
  {
    title: 'Other hosts',
    about: 'Let nodes and clients on other hosts join, and take their access away.',
    commands: ['invite', 'join', 'access list', 'access revoke'],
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
