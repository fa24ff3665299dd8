/**
 * What a feature adds to the core's commands: flags, steps and output. `features/commands.ts` lists
 * the features. The commands show their flags and run their steps in the order of that list.
 *
 * `get` loads the whole list, so an entry defines only flags, and imports its steps when they are needed.
 */

import type { InferredFlags } from '@oclif/core/interfaces';

import type { Advice } from '../../core/base/advice/index.ts';
import type { OmnikvError } from '../../core/base/errors.ts';
import type { Client } from '../../core/client/index.ts';
import type { Addition, Place } from '../../core/cluster/directory/cluster-handle.ts';
import type {
  Cluster,
  ExtendReport,
  InitReport,
  LocalCluster,
  ReachedCluster,
  StopReport,
} from '../../core/cluster/index.ts';
import type { ClusterLayout } from '../../core/config/cluster-layout.ts';
import type { NetworkConfig } from '../../core/config/network-config.ts';
import type { JsonObject, Output } from '../terminal/output.ts';

export interface CommandFeature {
  readonly init?: CommandPart<InitContext, InitSteps>;
  /** Returns a better error than the parser's for a common mistake with the feature's flags. */
  readonly explainInit?: (argv: readonly string[]) => OmnikvError | undefined;
  /** Runs before `start` opens the directory. */
  readonly beforeStart?: (place: Place) => Promise<unknown>;
  readonly start?: CommandPart<StartContext, StartSteps>;
  /** Prints the key and resolves to the JSON result, if the feature's flags replace the usual read. */
  readonly get?: CommandPart<GetContext, JsonObject | undefined>;
  readonly companion?: Companion;
}

interface CommandPart<Context, Result> {
  readonly flags: object;
  readonly begin: (flags: object, context: Context) => Promise<Result>;
}

/** Gives `begin` the types of the flags, which a command parses without knowing them. */
export function withFlags<Flags extends object, Context, Result>(
  flags: Flags,
  begin: (flags: InferredFlags<Flags>, context: Context) => Promise<Result>,
): CommandPart<Context, Result> {
  return { flags, begin: (parsed, context) => begin(parsed as InferredFlags<Flags>, context) };
}

/** Returns the definitions of the flags that the features add to a command. */
export function featureFlags(
  features: readonly CommandFeature[],
  command: 'init' | 'start' | 'get',
): object {
  return Object.fromEntries(
    features.flatMap((feature) => Object.entries(feature[command]?.flags ?? {})),
  );
}

export interface GetContext {
  readonly output: Output;
  readonly key: string;
  readonly flags: {
    readonly timeout: number;
    readonly default?: unknown;
    readonly meta?: unknown;
    readonly consistency?: unknown;
  };
  /** Opens a client that outlasts an election, for a read of many pages. The caller closes it. */
  readonly openClient: () => Promise<Client>;
}

export interface InitContext {
  readonly output: Output;
  /** The directory that the user has named. The cluster may be created in a folder of it. */
  readonly named: string;
}

export interface InitSteps {
  readonly network?: NetworkConfig | undefined;
  readonly additions?: readonly Addition[];
  /** Checks the flags before any file is created. */
  readonly prepare?: (place: Place) => Promise<void>;
  /** Set if the flags ask for something that an existing cluster can get too. */
  readonly extension?: Extension | undefined;
  /** Runs once a new cluster exists, and resolves to the fields for the JSON result. */
  readonly complete?: (place: Place, report: InitReport) => Promise<JsonObject>;
  /** Returns a note that follows the warnings about a new cluster. */
  readonly note?: (report: InitReport) => Advice | undefined;
}

export interface Extension {
  /** Says how to extend the cluster, if other flags ask for a new one. */
  readonly remedy: Advice;
  /** Runs after the additions have been written. `next` is the command that puts the change into effect. */
  readonly complete: (
    place: Place,
    report: ExtendReport,
  ) => Promise<{ readonly json?: JsonObject; readonly next: Advice }>;
}

/** A process that runs beside the nodes, and that a word in the argument NODES names. */
export interface Companion {
  readonly word: string;
  /** What the help calls the process. */
  readonly title: string;
  /** A directory has the companion if this file exists. */
  readonly settingsFile: (layout: ClusterLayout) => string;
  /** Whether the word is the name of a host in a directory without the companion. */
  readonly mayNameHost?: true;
  /** Whether a guest directory can run the companion, which is then its only process. */
  readonly runsInGuest?: true;
  /** Runs while the nodes still do. */
  readonly stop: (
    context: ProcessContext,
    choice: Choice,
    stopsAllNodes: boolean,
  ) => Promise<ReportStop>;
  /** Runs after the nodes have restarted. */
  readonly restart: (context: ProcessContext, restart: Restart) => Promise<Started>;
  /** For `restart --check`, throws if the companion could not start again. */
  readonly checkRestart?: (cluster: Cluster) => Promise<unknown>;
  /** Runs after `recover` has started the nodes. */
  readonly recover?: (
    context: ProcessContext,
    cluster: Cluster,
    hasLeader: boolean,
  ) => Promise<Started>;
}

/** Whether NODES names a companion. `implied` means that the argument is absent or `all`. */
export type Choice = 'named' | 'implied' | 'no';

export interface DirectoryContext {
  readonly output: Output;
  readonly reachCluster: () => ReachedCluster;
  /** Throws unless a node is on this host. */
  readonly findCluster: () => LocalCluster;
  /** Like `findCluster`, but also accepts a guest directory. */
  readonly findDirectory: () => Cluster;
}

export interface ProcessContext extends DirectoryContext {
  readonly timeoutMs: number;
}

export interface Restart {
  readonly choice: Choice;
  readonly isRolling: boolean;
  readonly hasLeader: boolean;
}

export interface Started {
  /** Prints what happened, and returns the fields for the command's JSON result. */
  readonly render: () => JsonObject;
  /** Set if the command must fail after it has printed its result. */
  readonly failure?: OmnikvError | undefined;
}

/** What a command has done to the nodes, after it has stopped the companions. */
export interface StoppedNodes {
  readonly report: StopReport;
  /** False if other nodes, here or on other hosts, may go on serving. */
  readonly isWholeCluster: boolean;
}

/** Runs after the nodes have stopped, if any do, and resolves to the fields for the JSON result. */
export type ReportStop = (nodes?: StoppedNodes) => Promise<JsonObject>;

export interface StartContext extends ProcessContext {
  /** False with `--no-wait`. */
  readonly waits: boolean;
  readonly isForeground: boolean;
}

export interface StartSteps {
  /** Whether the flags turn the feature's companion on, which the directory may not have yet. */
  readonly turnsOn?: boolean;
  /** Plans the start of the feature's companion, and starts nothing. */
  readonly plan?: (choice: Choice) => CompanionStart | Promise<CompanionStart>;
  /** Throws before any node starts, if another program's file has a name that the feature needs. */
  readonly requireNames?: (cluster: Cluster) => void;
  readonly beforeNodes?: (cluster: Cluster, pids: readonly number[]) => void;
  /** Runs if the nodes fail to start, and may resolve to a node that should start in their place. */
  readonly findSubstitute?: (cluster: LocalCluster) => Promise<number | undefined>;
}

export interface CompanionStart {
  /** Set if the user asks for this companion. Only nodes can keep `start` in the foreground. */
  readonly foregroundError: OmnikvError | undefined;
  /** Runs if NODES names only companions, and resolves to the fields for the JSON result. */
  readonly withoutNodes: () => Promise<JsonObject>;
  readonly afterNodes: (cluster: LocalCluster, hasLeader: boolean) => Promise<Started>;
  /** Runs instead of `afterNodes` if a node or an earlier companion has failed. It never rejects. */
  readonly afterFailure: (cluster: LocalCluster, failure: unknown) => Promise<void>;
  /** Runs before the nodes start in the foreground. */
  readonly inForeground: (cluster: LocalCluster) => Promise<ForegroundCompanion>;
}

export interface ForegroundCompanion {
  /** Adds to the result, which is printed once the nodes are ready. */
  readonly render: () => JsonObject;
  /** Runs after the result has been printed. */
  readonly onReady?: () => void;
  /** Runs before the nodes stop. */
  readonly stop: () => Promise<ReportStop | undefined>;
}
