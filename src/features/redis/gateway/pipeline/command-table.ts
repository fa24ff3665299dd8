/** The commands that a client can send: those of the gateway, and those of the leader. */

import { REDIS_COMMANDS } from '../../engine/commands/table.ts';
import { inGroup, type Grouped } from '../../engine/model/command-groups.ts';
import {
  ALL_KEYS,
  NO_KEYS,
  withOneShape,
  type Arguments,
  type Command as LeaderCommand,
  type CommandSignature,
  type KeyPositions,
} from '../../engine/model/command.ts';
import { asCString } from '../../engine/model/errors.ts';
import { unknownCommand } from '../../engine/model/signature.ts';
import type { ConnectionCommand } from '../model/connection.ts';

/** These commands change the transaction state of their connection, which implements them. */
export interface TransactionCommand extends CommandSignature {
  readonly kind: 'transaction';
  readonly name: 'multi' | 'exec' | 'discard' | 'watch' | 'unwatch';
  readonly keys: KeyPositions;
  /** MULTI queues the command. The others run at once. */
  readonly isQueued?: boolean;
  /** If the command is rejected, the transaction ends with EXECABORT at once. */
  readonly failureAborts?: boolean;
}

export interface DataCommand extends LeaderCommand {
  readonly kind: 'data';
}

export type Command<C> = DataCommand | TransactionCommand | ConnectionCommand<C>;

const TRANSACTION_COMMANDS: readonly TransactionCommand[] = [
  { kind: 'transaction', name: 'multi', arity: 1, hints: ['fast'], keys: NO_KEYS },
  { kind: 'transaction', name: 'exec', arity: 1, keys: NO_KEYS, failureAborts: true },
  { kind: 'transaction', name: 'discard', arity: 1, hints: ['fast'], keys: NO_KEYS },
  { kind: 'transaction', name: 'watch', arity: -2, hints: ['fast', 'RO'], keys: ALL_KEYS },
  {
    kind: 'transaction',
    name: 'unwatch',
    arity: 1,
    hints: ['fast'],
    keys: NO_KEYS,
    isQueued: true,
  },
];

/** The features of Redis that omnikv lacks, and the names of their commands. */
const MISSING_FEATURES: Readonly<Record<string, RegExp>> = {
  'Redis Cluster without --cluster-mode': /^(?:asking|readonly|readwrite)$/,
  modules: /^(?:json|ft|ts|bf|cf|cms|topk|tdigest)\./,
  "Redis's own tests of HyperLogLog": /^pf(?:debug|selftest)$/,
  'MIGRATE; use DUMP and RESTORE, or omnikv export': /^migrate$/,
  'copies over this port; use omnikv export --output dump.rdb': /^(?:p?sync|replconf)$/,
  "Redis's replication; it has its own": /^(?:replicaof|slaveof|failover)$/,
  "Redis's files; use omnikv backup": /^(?:bgsave|bgrewriteaof)$/,
};

export class CommandTable<C> {
  readonly commands: readonly Grouped<Command<C>>[];
  /** Has each name in lower and in upper case, so that the usual spellings need no conversion. */
  readonly #byName = new Map<string, Grouped<Command<C>>>();

  /** A connection command replaces the leader's command of the same name. */
  constructor(connectionCommands: readonly Grouped<ConnectionCommand<C>>[]) {
    const data = REDIS_COMMANDS.filter(({ isInternal }) => isInternal !== true).map(
      (command): Grouped<DataCommand> => ({ ...command, kind: 'data' }),
    );
    const all = [
      ...data,
      ...inGroup('transactions', ...TRANSACTION_COMMANDS),
      ...connectionCommands,
    ];
    for (const command of withOneShape(all)) {
      this.#byName.set(command.name, command).set(command.name.toUpperCase(), command);
    }
    this.commands = [...new Set(this.#byName.values())];
  }

  find(name: string): Command<C> | undefined {
    return this.#byName.get(name) ?? this.#byName.get(name.toLowerCase());
  }
}

/** The text always begins with "unknown command", by which libraries detect a missing feature. */
export function describeUnknown(args: Arguments): string {
  const name = asCString(args[0]!);
  for (const [feature, names] of Object.entries(MISSING_FEATURES)) {
    if (names.test(name.toLowerCase())) {
      return `unknown command '${name}': omnikv does not support ${feature}`;
    }
  }
  return unknownCommand(args);
}
