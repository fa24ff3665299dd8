/**
 * Where each command can run when a cluster spans several hosts. Every command is listed once,
 * under the name that the user types.
 */

export type CommandPlace = 'noCluster' | 'anyHost' | 'nodeHost' | 'oneHost';

// prettier-ignore
export const COMMAND_PLACES: Readonly<Record<CommandPlace, readonly string[]>> = {
  /** These need no cluster, or create a cluster directory. */
  noCluster: [
    'check', 'clusters', 'completion', 'demo', 'dev', 'explain', 'init', 'join', 'keygen',
    'playground', 'restore', 'simulate', 'token',
  ],
  /**
   * These need only a connection, so they also work with a URL or in a guest directory.
   * `verify --files` is an exception: it needs a node on this host.
   */
  anyHost: [
    'access list', 'access password', 'access revoke',
    'authority', 'authority finish', 'authority renew', 'authority rotate', 'authority switch',
    'backup', 'batch', 'bench', 'cas', 'dashboard', 'decr', 'del',
    'expire', 'export', 'get', 'import', 'incr', 'invite', 'leader', 'leader move', 'lock',
    'lock list', 'member abandon',
    'member list', 'member remove', 'member replace', 'metrics', 'mget', 'put', 'queues', 'quota',
    'redis', 'replaced', 'scan', 'shell', 'status', 'top', 'transaction', 'verify', 'wait', 'watch',
    'undo', 'upgrade', 'upgrade finish', 'usage', 'why',
  ],
  /**
   * These act on the processes and files of the nodes in the cluster directory. When they act only
   * on the Redis gateway, a guest directory is enough. `run --members` and `rescue` can create the directory.
   * `adopt ARCHIVE` needs only a connection.
   */
  nodeHost: [
    'adopt', 'authority replace', 'config', 'crash', 'destroy', 'entries', 'heal', 'logs',
    'member add', 'pause', 'recover', 'rescue', 'restart', 'resume', 'run', 'start', 'stop',
  ],
  /**
   * These need all nodes on one host: `chaos` signals their processes, and the others inject
   * faults through a file that all nodes share.
   */
  oneHost: ['chaos', 'cut', 'disk', 'link', 'scenario'],
};

/**
 * These commands stop or change nodes, or replace keys in bulk. If one finds its cluster in a parent
 * directory, it names that cluster first, because the user may not know of it (S16).
 */
// prettier-ignore
export const CHANGING_COMMANDS: readonly string[] = [
  'access password', 'access revoke', 'adopt', 'authority finish', 'authority replace', 'authority rotate',
  'authority switch', 'bench', 'chaos', 'crash', 'cut', 'dashboard', 'destroy', 'disk', 'heal', 'import', 'leader move',
  'link', 'member abandon', 'member add', 'member remove', 'member replace', 'pause', 'quota',
  'recover', 'rescue', 'restart', 'resume', 'run', 'scenario', 'start', 'stop', 'undo',
  'upgrade finish',
];
