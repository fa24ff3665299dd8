/**
 * Advice as data. Code says what should be done, and `renderAdvice` words it for its reader, who may
 * sit at a shell, administer a unit or a pod, or write a test. No code edits the resulting text.
 */

/** A command of omnikv. Those that start or stop nodes are a `ProcessAction` instead. */
export interface CommandAction {
  readonly kind: 'command';
  /** The arguments, unquoted. */
  readonly words: readonly string[];
  /** Set if the command runs on another host, where this cluster directory means nothing. */
  readonly isElsewhere?: boolean | undefined;
}

/**
 * Values by the names of flags. `true` is a flag without a value, an array repeats the flag, `false`
 * removes it, and undefined changes nothing.
 */
export type FlagChanges = Readonly<
  Record<string, boolean | string | number | readonly string[] | undefined>
>;

/** The reader's own command once more. Whatever this does not name stays as it was typed. */
export interface RetryAction {
  readonly kind: 'retry';
  /** Each of these replaces the typed flag of its name. */
  readonly set: FlagChanges;
  /** Further values of flags that can be repeated. */
  readonly add?: FlagChanges | undefined;
  /** Another command, which must accept the flags that remain. */
  readonly name?: string | undefined;
  /** If set, only these of the typed flags remain. */
  readonly keep?: readonly string[] | undefined;
  /** These replace all positional arguments. */
  readonly args?: readonly string[] | undefined;
  readonly isElsewhere?: boolean | undefined;
}

/** A supervisor must start and stop its node itself, so these have another command under each. */
export interface ProcessAction {
  readonly kind: 'start' | 'recover' | 'stop' | 'restart';
  /** Empty for the nodes of the reader's host. */
  readonly pids: readonly number[];
  /** The directory of their cluster, if it may not be the one that the reader has named. */
  readonly directory?: string | undefined;
}

/** A `start` or `run` whose arguments are the advice. A supervisor keeps those in its configuration. */
export interface LaunchAction {
  readonly kind: 'launch';
  readonly words: readonly string[];
}

/** Stops the nodes that root has started in another user's cluster directory. */
export interface StopAsRootAction {
  readonly kind: 'stopAsRoot';
  readonly directory: string;
}

/** An action on nodes that are not known yet if `pids` is empty. `forNode` supplies them. */
export interface NodeAction {
  readonly kind: 'replaceNode' | 'replaceLostData' | 'showLogs' | 'verifyFiles';
  readonly pids: readonly number[];
}

/** The remedies that need no argument. Most are rendered as a sentence instead of a command. */
export const PLAIN_ACTIONS = [
  'startNewNode',
  'upgrade',
  'keepBackup',
  'raiseHeap',
  'raiseLimits',
  'makeWritable',
  'freeNodePort',
  'useLocalDisk',
  'stopUnsupervised',
  'rejoin',
  'rejoinClients',
] as const;

export interface PlainAction {
  readonly kind: (typeof PLAIN_ACTIONS)[number];
}

/** Starts a retired node although another cluster has replaced its own. */
export interface IgnoreSuccessorAction {
  readonly kind: 'ignoreSuccessor';
  readonly clusterId: string;
}

/** Takes all permissions on a directory away from other users. */
export interface MakePrivateAction {
  readonly kind: 'makePrivate';
  readonly path: string;
}

export interface HostAddress {
  /** The DNS name of the host, whose first label is the name of its pod under Kubernetes. */
  readonly host: string;
  /** `--listen` and `--advertise`, with their values. */
  readonly addressFlags: readonly string[];
}

/** Lets an empty host join, either as a further member or in place of the node `replaces`. */
export interface JoinHostAction extends HostAddress {
  readonly kind: 'joinHost';
  readonly replaces?: number | undefined;
}

/** Lets these hosts join a cluster that has gone on without them. Their data is given up. */
export interface JoinAgainAction {
  readonly kind: 'joinAgain';
  readonly hosts: readonly HostAddress[];
  /** Set after the loss of all nodes, when the other pods and their claims have usually been deleted. */
  readonly areGone?: boolean | undefined;
}

/** Starts an archiver in place of one that no longer reports. */
export interface StartArchiverAction {
  readonly kind: 'startArchiver';
  readonly location?:
    | { readonly path: string; readonly host: string; readonly isEncrypted: boolean }
    | undefined;
}

/** Runs `omnikv undo` where the archiver does, which alone is known to have the archive's secrets. */
export interface UndoAction {
  readonly kind: 'undo';
  readonly path: string;
  readonly isEncrypted: boolean;
  readonly isDryRun: boolean;
  /** The archiver's host, unless it is the reader's. */
  readonly host?: string | undefined;
}

/** Runs `omnikv rescue` on another survivor. */
export interface RescueOnAction {
  readonly kind: 'rescueOn';
  readonly host: string;
  /** The arguments that name its sources. */
  readonly words?: readonly string[];
}

/** Copies the directory of an archive from its host to the path `copy`, where the node can read it. */
export interface CopyArchiveAction {
  readonly kind: 'copyArchive';
  readonly host: string;
  readonly path: string;
  readonly copy: string;
}

/** Replaces the stopped cluster with the latest state of its archive. */
export interface RestoreArchiveAction {
  readonly kind: 'restoreArchive';
  readonly location: string;
}

export type Action =
  | CommandAction
  | RetryAction
  | ProcessAction
  | LaunchAction
  | StopAsRootAction
  | NodeAction
  | PlainAction
  | IgnoreSuccessorAction
  | MakePrivateAction
  | JoinHostAction
  | JoinAgainAction
  | StartArchiverAction
  | UndoAction
  | RescueOnAction
  | CopyArchiveAction
  | RestoreArchiveAction;

/** Prose with actions in it. */
export interface Sentence {
  readonly kind: 'sentence';
  readonly parts: readonly (string | Action)[];
}

/** A plain string is shown as it is, so it must not contain a command that the reader should run. */
export type Advice = string | Action | Sentence;

type Word = string | number | bigint;

/**
 * Creates a command, as in omnikv`get ${key} --meta`. Spaces in the template separate the words. A
 * value is always part of one word, whatever it contains, and an array supplies several words.
 * Write the arguments before the flags, so that a value with a leading dash can be moved after `--`.
 */
export function omnikv(
  template: TemplateStringsArray,
  ...values: readonly (Word | readonly Word[])[]
): CommandAction {
  const words: string[] = [];
  const dashedValues: number[] = [];
  let isInWord = false;
  const append = (text: string): void => {
    words.push(isInWord ? `${words.pop()!}${text}` : text);
    isInWord = true;
  };
  template.forEach((literal, at) => {
    literal.split(' ').forEach((piece, index) => {
      if (index > 0) isInWord = false;
      if (piece !== '') append(piece);
    });
    const value = values[at];
    if (!isInWord && typeof value === 'string' && isLikeFlag(value))
      dashedValues.push(words.length);
    if (typeof value === 'object') words.push(...value.map(String));
    else if (value !== undefined) append(String(value));
  });
  return { kind: 'command', words: withArgumentsProtected(words, dashedValues) };
}

function isLikeFlag(word: string): boolean {
  return word.startsWith('-') && word !== '-';
}

/** Quotes do not keep the parser from reading an argument as a flag. Only a preceding `--` does. */
function withArgumentsProtected(words: readonly string[], dashedValues: readonly number[]) {
  const found = words.findIndex((word, at) => isLikeFlag(word) && !dashedValues.includes(at));
  const firstFlag = found === -1 ? words.length : found;
  const [first = firstFlag] = dashedValues;
  if (first >= firstFlag) return words;
  const end = words.includes('--', firstFlag) ? words.indexOf('--', firstFlag) : words.length;
  const flags = words.slice(firstFlag, end);
  const moved = [...words.slice(first, firstFlag), ...words.slice(end + 1)];
  return [...words.slice(0, first), ...flags, '--', ...moved];
}

/**
 * Advises repeating the current command, as in `again({ yes: true })`. An error omits a suggestion
 * that would add a flag which that command lacks.
 */
export function again(
  set: FlagChanges = {},
  more: Pick<RetryAction, 'add' | 'args' | 'name' | 'keep'> = {},
): RetryAction {
  return { kind: 'retry', set, ...more };
}

/** Marks a `start` or `run` that is advised for the sake of its arguments. */
export function launch({ words }: CommandAction): Action {
  return { kind: 'launch', words };
}

/** Marks a command as one for another host, which the surrounding sentence names. */
export function elsewhere<Command extends CommandAction | RetryAction>(command: Command): Command {
  return { ...command, isElsewhere: true };
}

/**
 * Creates a sentence, as in advice`Delete keys, or run ${omnikv`quota SIZE`}.` The line ends after
 * each command, so a command must end its clause.
 */
export function advice(
  template: TemplateStringsArray,
  ...values: readonly (Advice | number | bigint)[]
): Sentence {
  const parts = template.flatMap((literal, at) => {
    const value = values[at] ?? '';
    return [literal, ...partsOf(typeof value === 'object' ? value : String(value))];
  });
  return { kind: 'sentence', parts: parts.filter((part) => part !== '') };
}

/** Like `Array.join`, but keeps the actions. */
export function joinAdvice(items: readonly Advice[], separator: string): Sentence {
  const parts = items.flatMap((item, at) => [...(at > 0 ? [separator] : []), ...partsOf(item)]);
  return { kind: 'sentence', parts };
}

export function partsOf(item: Advice): readonly (string | Action)[] {
  return typeof item === 'object' && item.kind === 'sentence' ? item.parts : [item];
}

export function actionsOf(item: Advice): readonly Action[] {
  return partsOf(item).filter((part) => typeof part === 'object');
}

export function mapActions(item: Advice, change: (action: Action) => Action): Advice {
  if (typeof item === 'string') return item;
  if (item.kind !== 'sentence') return change(item);
  const parts = item.parts.map((part) => (typeof part === 'string' ? part : change(part)));
  return { ...item, parts };
}

/** Lets the actions that name no node apply to `pid`. */
export function forNode(item: Advice, pid: number): Advice {
  return mapActions(item, (action) =>
    'pids' in action && action.pids.length === 0 ? { ...action, pids: [pid] } : action,
  );
}

export const startNodes = (...pids: readonly number[]): Action => ({ kind: 'start', pids });
/** Like `startNodes`, for nodes that have died while others may run. */
export const recoverNodes = (...pids: readonly number[]): Action => ({ kind: 'recover', pids });
export const stopNodes = (...pids: readonly number[]): Action => ({ kind: 'stop', pids });
export const restartNodes = (...pids: readonly number[]): Action => ({ kind: 'restart', pids });
/** The command, or the steps, that put an empty node in the place of each of these. */
export const replaceNodes = (...pids: readonly number[]): Action => ({ kind: 'replaceNode', pids });
/** Sentences that say when to replace a node whose data is lost, and when to restore. */
export const replaceLostData = (...pids: readonly number[]): Action => ({
  kind: 'replaceLostData',
  pids,
});
export const showLogs = (...pids: readonly number[]): Action => ({ kind: 'showLogs', pids });
export const locateDamage = (...pids: readonly number[]): Action => ({ kind: 'verifyFiles', pids });

/** Starts the node of a directory that has just been created, and makes a supervisor keep it running. */
export const START_NEW_NODE: Action = { kind: 'startNewNode' };
/** Restarts all nodes with the installed version, one after another. */
export const UPGRADE_NODES: Action = { kind: 'upgrade' };
/** The setting that gives a node a larger heap. */
export const RAISE_HEAP: Action = { kind: 'raiseHeap' };
