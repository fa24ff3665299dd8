/** The groups of commands, in the order of the manual, with their titles and Redis's categories. */

export const COMMAND_GROUPS = {
  strings: { title: 'Strings', category: 'string' },
  bits: { title: 'Bits', category: 'bitmap' },
  hashes: { title: 'Hashes', category: 'hash' },
  lists: { title: 'Lists', category: 'list' },
  sets: { title: 'Sets', category: 'set' },
  sortedSets: { title: 'Sorted sets', category: 'sortedset' },
  streams: { title: 'Streams', category: 'stream' },
  hyperLogLog: { title: 'HyperLogLog', category: 'hyperloglog' },
  geo: { title: 'Geospatial indexes', category: 'geo' },
  pubSub: { title: 'Pub/sub', category: 'pubsub' },
  keys: { title: 'Keys', category: 'keyspace' },
  expiry: { title: 'Expiry', category: 'keyspace' },
  databases: { title: 'Databases', category: 'keyspace' },
  transactions: { title: 'Transactions', category: 'transaction' },
  scripts: { title: 'Scripts', category: 'scripting' },
  connection: { title: 'Connection', category: 'connection' },
  discovery: { title: 'Discovery', category: undefined },
  server: { title: 'Server', category: undefined },
  unsupported: { title: 'Known, but always an error', category: undefined },
} as const;

export type CommandGroup = keyof typeof COMMAND_GROUPS;

/** Every command that a client can send has a group. */
export type Grouped<Command> = Command & { readonly group: CommandGroup };

export function inGroup<Command>(group: CommandGroup, ...commands: Command[]): Grouped<Command>[] {
  return commands.map((command) => ({ ...command, group }));
}
