/**
 * What other tools call a thing, and how one does it here; or that omnikv cannot do it yet.
 *
 * For whoever types such a word as a command. Only what no command of omnikv is called stands here.
 */

/** What to type, then the words that lead there. */
const SAME_THING: readonly (readonly [line: string, words: string])[] = [
  ['omnikv put KEY VALUE', 'add insert save set store update upsert write'],
  ['omnikv get KEY', 'cat contains exists fetch has lookup read'],
  ['omnikv del KEY', 'delete erase remove rm unset'],
  ['omnikv scan --keys', 'dir find keys list ls query range'],
  ['omnikv scan', 'all'],
  ['omnikv export', 'dump'],
  ['omnikv backup FILE', 'snapshot save-state'],
  ['omnikv scan --keys | wc -l', 'count dbsize size'],
  ['omnikv incr KEY AMOUNT', 'inc increment incrby'],
  ['omnikv decr KEY AMOUNT', 'dec decrement decrby'],
  ['omnikv get KEY --meta', 'pttl ttl'],
  ['omnikv expire KEY 30s', 'pexpire touch'],
  ['omnikv expire KEY never', 'persist'],
  ['omnikv put KEY VALUE --ttl 30s', 'lease setex'],
  ["omnikv transaction 'put a 1; put b 2'", 'commit mset multi'],
  ['omnikv batch FILE', 'bulk pipe'],
  ['omnikv import FILE', 'load'],
  ['omnikv shell', 'cli console repl'],
  ['omnikv init', 'bootstrap create new setup'],
  ['omnikv start', 'boot begin launch run serve up'],
  ['omnikv stop', 'down halt shutdown'],
  // Not --yes: who pastes it may have meant a key.
  ['omnikv destroy --help', 'clean drop flushall nuke purge reset uninstall wipe'],
  ['omnikv status', 'describe endpoint health info inspect nodes ping ps stat state stats'],
  ['omnikv top', 'monitor'],
  ['omnikv watch PREFIX', 'listen notify publish subscribe'],
  ['omnikv lock NAME -- COMMAND', 'flock mutex semaphore unlock'],
  ['omnikv lock list', 'locks'],
  ['omnikv dashboard', 'browser gui ui'],
  ['omnikv why', 'debug diagnose doctor'],
  ['omnikv help', 'commands docs man usage'],
  ['omnikv --version', 'version'],
  ['omnikv crash NODE', 'die fail kill'],
  ['omnikv recover', 'revive'],
  ['omnikv pause NODE', 'freeze suspend'],
  ['omnikv resume', 'continue unfreeze unpause'],
  ['omnikv cut 1-3', 'disconnect partition'],
  ['omnikv heal', 'reconnect repair'],
  ['omnikv link 1-3 --delay 50ms', 'delay latency slow toxic'],
  ['omnikv member list', 'members'],
  ['omnikv member add', 'expand grow join scale'],
  ['omnikv member replace NODE', 'rebuild replace'],
  ['omnikv leader move', 'elect failover move-leader promote stepdown transfer'],
  ['omnikv restart --rolling', 'reload upgrade'],
  ['omnikv logs', 'journal log tail'],
];

/** What is missing, what comes near to it, then the words that ask for it. */
const MISSING: readonly (readonly [what: string, instead: string, words: string])[] = [
  ['nodes are local processes, so there is nothing to log in to', 'omnikv logs', 'attach exec ssh'],
  ['omnikv has no users: directory permissions control access', 'omnikv help', 'auth login user'],
  [
    'each command exits by itself, and the nodes keep running',
    'omnikv stop stops them',
    'exit quit logout',
  ],
];

/** Flags and words that people expect at a command, and what does it here. */
export const OTHER_FLAGS: ReadonlyMap<string, string> = new Map([
  ['start --nodes', 'omnikv init --nodes 5, then omnikv start'],
  ['get --prefix', 'omnikv scan PREFIX'],
  ['scan --prefix', 'omnikv scan PREFIX'],
  ['scan --count-only', 'omnikv scan --keys | wc -l'],
  ['wait leader', 'omnikv wait --for leader'],
  ['wait quorum', 'omnikv wait --for quorum'],
  ['wait synced', 'omnikv wait --for synced'],
]);

export interface OtherWord {
  /** Undefined if omnikv can do it. */
  readonly missing: string | undefined;
  readonly next: string;
}

export const OTHER_WORDS: ReadonlyMap<string, OtherWord> = new Map<string, OtherWord>([
  ...SAME_THING.flatMap(([next, words]) => {
    return words.split(' ').map((word) => [word, { missing: undefined, next }] as const);
  }),
  ...MISSING.flatMap(([missing, next, words]) => {
    return words.split(' ').map((word) => [word, { missing, next }] as const);
  }),
]);
