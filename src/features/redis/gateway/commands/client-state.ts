/** What the connection commands see of a connection and of the gateway that serves it. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { TcpEndpoint } from '../../../../core/base/endpoint.ts';
import type { Grouped } from '../../engine/model/command-groups.ts';
import type { CommandCounts } from '../../engine/statistics/command-counts.ts';
import type { Discovery } from '../events/discovery.ts';
import type { Subscriptions } from '../events/subscriptions.ts';
import type { Subscriber } from '../events/topic.ts';
import type { ConnectedUser, Users } from '../events/users.ts';
import type { Waiter } from '../events/waiter.ts';
import type { CommandTally } from '../model/command-tally.ts';
import type { Caller, ConnectionCommand } from '../model/connection.ts';
import type { MemoryLimits } from '../model/memory-limits.ts';
import type { Command } from '../pipeline/command-table.ts';
import type { ScriptBodies } from '../pipeline/script-bodies.ts';
import type { SharedScripts } from '../pipeline/shared-scripts.ts';
import type { TaskTurns } from '../pipeline/task-turns.ts';
import type { Batcher } from '../requests/batcher.ts';
import type { Cluster } from '../requests/cluster.ts';
import type { SlowCommands } from '../requests/slow-commands.ts';
import type { Tracker } from '../tracking/tracker.ts';
import type { Tracking } from '../tracking/tracking.ts';
import type { ClientSettings } from './client-settings.ts';
import type { GatewayAudit } from './gateway-audit.ts';
import type { GuessThrottle } from './guess-throttle.ts';
import type { Monitor, Monitors } from './monitors.ts';
import type { TuningSettings } from './tuning-settings.ts';
import type { Totals } from './totals.ts';

export type GatewayCommand = ConnectionCommand<ClientState>;

/** A client as CLIENT LIST shows it. */
export interface ListedClient {
  readonly id: number;
  readonly isSubscribed: boolean;
  readonly line: ByteString;
}

/** The program that runs a gateway together with its nodes, as `omnikv dev` does. */
export interface GatewayOwner {
  onConnection(): void;
  /** Begins to stop the server and its process, or returns why SHUTDOWN cannot do that. */
  shutDown(request: { readonly mustSave: boolean }): string | undefined;
}

export interface GatewayState {
  readonly owner: GatewayOwner | undefined;
  /** The version of omnikv. */
  readonly version: string;
  readonly slowCommands: SlowCommands;
  /** The TCP port, or 0 if there is none. */
  readonly port: number;
  readonly maxConnections: number;
  readonly limits: MemoryLimits;
  readonly uptimeMs: number;
  readonly clients: ReadonlySet<ClientState>;
  readonly totals: Totals;
  /** The highest `used_memory` that INFO has reported. */
  peakUsedBytes: number;
  readonly cluster: Cluster;
  readonly batcher: Batcher;
  readonly scripts: ScriptBodies;
  readonly sharedScripts: SharedScripts;
  /** The commands that the gateway has executed or rejected itself. */
  readonly calls: CommandCounts;
  readonly tasks: TaskTurns;
  readonly monitors: Monitors;
  readonly namedClients: {
    add(client: ClientState): void;
    remove(client: ClientState): void;
    others(caller: ClientState): Promise<ListedClient[]>;
  };
  readonly subscriptions: Subscriptions;
  readonly tracking: Tracking;
  readonly settings: TuningSettings;
  readonly commands: readonly Grouped<Command<never>>[];
  readonly users: Users;
  readonly guesses: GuessThrottle;
  readonly audit: GatewayAudit;
  /** The name by which Sentinel clients ask for the master. */
  readonly masterName: string;
  readonly mode: 'standalone' | 'cluster';
  /** The loopback port of a gateway that announces another address. */
  readonly localPort: TcpEndpoint | undefined;
  /** Undefined if the gateway has no TCP port. */
  readonly discovery: Discovery | undefined;
  /** Undefined if the gateway has no password of its own. */
  readonly isPassword: ((candidate: ByteString) => boolean) | undefined;
}

export interface ClientState extends Caller, Subscriber, Monitor {
  readonly gateway: GatewayState;
  readonly id: number;
  /** The client's `host:port`, or the socket's path followed by `:0`. */
  readonly address: ByteString;
  /** `address` without the port. */
  readonly host: ByteString;
  readonly localAddress: ByteString;
  /** False for the Unix socket, which file permissions protect. */
  readonly needsPassword: boolean;
  /** Undefined before AUTH, and for a client that has the rights of the gateway itself. */
  readonly login: ConnectedUser | undefined;
  /** The gateway's `uptimeMs` when the client connected, and when it last sent something. */
  readonly connectedAtMs: number;
  readonly activeAtMs: number;
  readonly lastCommand: string;
  /** What the connection has carried since it began. A command counts when it is answered. */
  readonly traffic: { commandCount: number; inputBytes: number; outputBytes: number };
  readonly tally: CommandTally;
  readonly watchedKeyCount: number;
  /** The command that is blocked, if there is one. */
  readonly waiter: Waiter | undefined;
  /** See `Pipeline.awaitFirstAttempt`. */
  awaitFirstAttempt(): Promise<void> | undefined;
  /** The number of commands in the open MULTI, or undefined if there is none. */
  readonly queuedCount: number | undefined;
  readonly isSubscribed: boolean;
  readonly isInSubscriberMode: boolean;
  /** Whether the connection accepts no more commands. */
  readonly isEnding: boolean;
  /** Whether the connection will execute nothing more. */
  readonly isClosing: boolean;
  /** The memory of the commands that have no reply yet. */
  readonly inputBytes: number;
  readonly unreadBytes: number;
  readonly isAuthenticated: boolean;
  readonly settings: ClientSettings;
  /** Undefined while client tracking is off. */
  tracker: Tracker | undefined;
  authenticate(login: ConnectedUser | undefined): void;
  /** Returns to the state of a new connection, except for its subscriptions and its library. */
  reset(): void;
  /** Closes the connection after the reply to the current command. */
  quit(): void;
  /** Like `quit`, but the socket stays open until the process exits. */
  quitAtExit(): void;
  /** Closes the connection at once. */
  destroy(): void;
}

export function userNameOf({ login }: ClientState): ByteString {
  return login?.name ?? 'default';
}

/** A user sees only its own connections. A client with the gateway's rights sees all. */
export function visibleClients({ gateway, user }: ClientState): ClientState[] {
  return [...gateway.clients].filter((client) => user === 0 || client.user === user);
}
