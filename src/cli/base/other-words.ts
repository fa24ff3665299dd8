/**
 * Command names from other tools, with the omnikv equivalent or the reason why there is none.
 *
 * They provide suggestions when a user types an unknown command. No word here is an omnikv command.
 */

import {
  advice,
  omnikv,
  recoverNodes,
  showLogs,
  startNodes,
  stopNodes,
  UPGRADE_NODES,
  type Advice,
} from '../../core/base/advice/index.ts';
import { adviceOf, OmnikvError } from '../../core/base/errors.ts';

const COUNT_KEYS = advice`${omnikv`scan --keys`} | wc -l`;

export const FOR_DEVELOPMENT = advice`To replace redis-server in development and tests: ${omnikv`dev`}`;
const FOR_CONTAINERS =
  'dev serves only loopback, without a password; docs/start/development.md has a line for containers';

/** A user who types one of these is also told where the tutorial is. */
export const MANUAL_WORDS: readonly string[] = ['docs', 'guide', 'man', 'manual', 'tutorial'];

/** Each row has the command to suggest, and the words that trigger the suggestion. */
const SAME_THING: readonly (readonly [next: Advice, words: string])[] = [
  [omnikv`put KEY VALUE`, 'add insert save set store update upsert write'],
  [omnikv`get KEY`, 'cat contains exists fetch has lookup read'],
  [omnikv`del KEY`, 'delete erase remove rm unset'],
  [omnikv`scan --keys`, 'dir find keys list ls query range'],
  [omnikv`scan`, 'all'],
  [omnikv`export`, 'dump'],
  [omnikv`backup FILE`, 'snapshot save-state'],
  [COUNT_KEYS, 'count dbsize size'],
  [omnikv`incr KEY AMOUNT`, 'inc increment incrby'],
  [omnikv`decr KEY AMOUNT`, 'dec decrement decrby'],
  [omnikv`get KEY --meta`, 'pttl ttl'],
  [omnikv`expire KEY 30s`, 'pexpire touch'],
  [omnikv`expire KEY never`, 'persist'],
  [omnikv`put KEY VALUE --ttl 30s`, 'lease setex'],
  [omnikv`transaction ${'put a 1; put b 2'}`, 'commit mset multi'],
  [omnikv`batch FILE`, 'bulk pipe'],
  [omnikv`import FILE`, 'load'],
  [omnikv`undo ARCHIVE`, 'revert rewind undelete unflush'],
  [omnikv`shell`, 'cli console repl'],
  [omnikv`init`, 'bootstrap create new setup'],
  [startNodes(), 'boot begin launch serve server up'],
  [omnikv`dev`, 'develop development local redis-server sandbox standalone valkey-server'],
  [omnikv`dev --help`, '--appendonly --bind --daemonize --dev --port --save -p redis.conf'],
  [omnikv`dev -- COMMAND`, 'ci test'],
  [stopNodes(), 'down halt shutdown'],
  // The suggestion omits --yes, because a user who pastes it may have meant to delete one key.
  [omnikv`destroy --help`, 'clean drop flushall nuke purge reset uninstall wipe'],
  [omnikv`status`, 'describe endpoint health info inspect nodes ping ps stat state stats'],
  [omnikv`top`, 'monitor'],
  [omnikv`watch PREFIX`, 'listen notify publish subscribe'],
  [omnikv`lock NAME -- COMMAND`, 'flock mutex semaphore unlock'],
  [omnikv`lock list`, 'locks'],
  [omnikv`dashboard`, 'browser gui ui'],
  [omnikv`why`, 'debug diagnose doctor'],
  [omnikv`usage`, 'bigkeys du'],
  [omnikv`help --all`, ['commands', ...MANUAL_WORDS].join(' ')],
  [omnikv`--version`, 'version'],
  [omnikv`crash NODE`, 'die fail kill'],
  [recoverNodes(), 'revive'],
  [omnikv`pause NODE`, 'freeze suspend'],
  [omnikv`resume`, 'continue unfreeze unpause'],
  [omnikv`cut 1-3`, 'disconnect partition'],
  [omnikv`heal`, 'reconnect repair'],
  [omnikv`link 1-3 --delay 50ms`, 'delay latency slow toxic'],
  [omnikv`member list`, 'members'],
  [omnikv`member add`, 'expand grow scale'],
  [omnikv`member replace NODE`, 'rebuild replace'],
  [omnikv`leader move`, 'elect failover move-leader promote stepdown transfer'],
  [UPGRADE_NODES, 'reload'],
  [showLogs(), 'journal log tail'],
];

/** Each row has the reason why a feature is missing, the closest command, and the trigger words. */
const MISSING: readonly (readonly [what: string, instead: Advice, words: string])[] = [
  ['a node has no shell to log in to', showLogs(), 'attach exec ssh'],
  ['omnikv has no passwords: clients on other hosts are invited', omnikv`help`, 'auth login user'],
  ['each command exits by itself, and the nodes keep running', stopNodes(), 'exit quit logout'],
];

/** Flags and arguments that users expect a command to have, and the command to suggest instead. */
export const OTHER_FLAGS: ReadonlyMap<string, Advice> = new Map<string, Advice>([
  ['start --nodes', advice`${omnikv`init --nodes 5`}, then ${startNodes()}`],
  ...['start', 'run', 'redis', 'init'].flatMap((command) =>
    ['dev', 'ephemeral', 'in-memory', 'memory', 'p', 'port', 'temp', 'tmp'].map(
      (flag) => [`${command} --${flag}`, FOR_DEVELOPMENT] as const,
    ),
  ),
  ...['server', 'start'].map((word) => [`redis ${word}`, FOR_DEVELOPMENT] as const),
  ...['bind', 'host', 'listen', 'password', 'requirepass'].map(
    (flag) => [`dev --${flag}`, FOR_CONTAINERS] as const,
  ),
  ...['appendonly', 'save'].map(
    (flag) => [`dev --${flag}`, 'The data is temporary, unless --dir DIR keeps it.'] as const,
  ),
  ...['p', 'redis'].map((flag) => [`dev --${flag}`, omnikv`dev --port 6379`] as const),
  ['get --prefix', omnikv`scan PREFIX`],
  ['scan --prefix', omnikv`scan PREFIX`],
  ['scan --count-only', COUNT_KEYS],
  ['wait leader', omnikv`wait --for leader`],
  ['wait quorum', omnikv`wait --for quorum`],
  ['wait synced', omnikv`wait --for synced`],
]);

/** A user who types one of these may want either a cluster or a server for development. */
export const SERVER_WORDS: readonly string[] = ['serve', 'server', 'up'];

/** A user who starts a server where there is no cluster may only want one for development. */
export function withDevHint(error: OmnikvError, command: string): OmnikvError {
  const { code, message } = error;
  if (code !== 'OMNIKV_NOT_A_CLUSTER' || !['start', 'run', 'redis'].includes(command)) return error;
  return new OmnikvError(code, message, { suggestions: [...adviceOf(error), FOR_DEVELOPMENT] });
}

export interface OtherWord {
  /** The reason why omnikv has no such command, or undefined if it has an equivalent. */
  readonly missing: string | undefined;
  readonly next: Advice;
}

export const OTHER_WORDS: ReadonlyMap<string, OtherWord> = new Map<string, OtherWord>([
  ...SAME_THING.flatMap(([next, words]) => {
    return words.split(' ').map((word) => [word, { missing: undefined, next }] as const);
  }),
  ...MISSING.flatMap(([missing, next, words]) => {
    return words.split(' ').map((word) => [word, { missing, next }] as const);
  }),
]);
