/**
 * The registry of errors. Each has a stable id, an exit status, a meaning and a next step.
 *
 * The ids are a public interface and are never renamed. `omnikv explain ID` prints an entry.
 */

import {
  advice,
  elsewhere,
  locateDamage,
  omnikv,
  recoverNodes,
  renderAdvice,
  replaceLostData,
  replaceNodes,
  showLogs,
  startNodes,
  stopNodes,
  UPGRADE_NODES,
  type Advice,
} from './advice/index.ts';
import { EXIT, type ExitStatus } from './exit-status.ts';
import { OLDEST_SUPPORTED_RELEASE } from './releases.ts';

/** What `omnikv explain ID` shows. */
export interface ErrorEntry {
  /** The exit status of a command that ends with this error. */
  readonly exit: ExitStatus;
  readonly meaning: string;
  /** What a user of the CLI should do next. */
  readonly next: string;
}

interface RegistryEntry extends Omit<ErrorEntry, 'next'> {
  readonly next: Advice;
  /** The next step for a caller of the Node client, which cannot know what supervises the nodes. */
  readonly inProgram?: Advice;
}

const registry = {
  OMNIKV_INTERNAL: {
    exit: EXIT.failed,
    meaning:
      'An internal check failed, which is a bug in omnikv. The command or node stopped at once.',
    next: 'Report the message and the command. If a node stopped, keep its data directory and its log file.',
  },
  OMNIKV_USAGE: {
    exit: EXIT.usage,
    meaning: 'A command, a flag or an argument is unknown or invalid.',
    next: 'To list the arguments and flags: omnikv COMMAND --help',
    inProgram: 'Correct the call as the message says. Nothing was sent.',
  },
  OMNIKV_INVALID_VALUE: {
    exit: EXIT.usage,
    meaning:
      'A value must be a number from 0 to 18446744073709551615, a valid UTF-8 string, or bytes.',
    next: advice`--file PATH and - store bytes. To store digits as text: ${omnikv`put KEY VALUE --text`}`,
    inProgram:
      'A value is a string, a bigint or a Uint8Array. A space with { json: true } takes JSON; kv.get() reads what is there as it is.',
  },
  OMNIKV_INVALID_KEY: {
    exit: EXIT.usage,
    meaning: 'The key is not 1 to 1024 bytes of UTF-8, or it holds a Redis collection.',
    next: 'Use a key of 1 to 1024 bytes that holds no Redis collection.',
  },
  OMNIKV_VALUE_TOO_LARGE: {
    exit: EXIT.usage,
    meaning:
      'The value is larger than 1 MiB, or the request exceeds its size limit. Nothing was sent.',
    next: 'Split the value over several keys, or put less into one request.',
  },
  OMNIKV_INVALID_ENTRY: {
    exit: EXIT.usage,
    meaning: 'The entry cannot be encoded, or exceeds the record size limit of 16 MiB.',
    next: 'Check that the codec can encode the entry, or append fewer or smaller entries at once.',
  },
  OMNIKV_INVALID_MACHINE: {
    exit: EXIT.usage,
    meaning:
      'A state machine for replicate() is defined wrongly, or cannot restore its state. Before finishUpgrade(), a state that cannot be saved stops a node, whose log stays intact.',
    next: 'Correct the machine and start the nodes again. A state with class instances needs save and restore.',
  },
  OMNIKV_COMMAND_FAILED: {
    exit: EXIT.failed,
    meaning:
      'The apply function of a replicated state machine threw, and the cause is a copy of that error. Without a cause, omnikv could not store the effect. The command changed nothing.',
    next: 'Correct the command or the machine.',
  },
  OMNIKV_COMMAND_DIVERGED: {
    exit: EXIT.failed,
    meaning:
      'Before finishUpgrade(), a replicated state machine threw on this node for a command that the cluster has accepted, or had another result or state than the leader. The node has stopped, and its data is intact.',
    next: 'Start the node again with code that gives the command its recorded effect. Do not delete its directory.',
  },
  OMNIKV_WRONG_MACHINE: {
    exit: EXIT.corrupt,
    meaning:
      'The data, a node or a request belongs to another state machine. The key-value store counts as one.',
    next: 'Check the directory, the addresses and the name of the machine. Each machine needs a directory and addresses of its own.',
  },
  OMNIKV_INVALID_INPUT: {
    exit: EXIT.usage,
    meaning:
      'A program passed an invalid argument to an OmniPaxos instance or its storage. Nothing was changed.',
    next: 'Correct the call that the message describes. If it names a malformed message, deliver messages exactly as takeOutgoingMessages returned them.',
  },
  OMNIKV_NOT_A_CLUSTER: {
    exit: EXIT.usage,
    meaning:
      'Neither this directory nor any parent directory contains a cluster (config/cluster.toml).',
    next: advice`To create a cluster here: ${omnikv`init`}. --dir DIR names another directory. To list the running clusters: ${omnikv`clusters`}`,
    inProgram: advice`connect({ dir }) or OMNIKV_DIR names the directory of a cluster. To create one: ${omnikv`init --nodes 3`}`,
  },
  OMNIKV_NOT_HERE: {
    exit: EXIT.usage,
    meaning:
      'The command acts on the process or the files of a node, and that node is on another host.',
    next: advice`Run the command in the cluster directory on the node's host. To see the addresses: ${omnikv`member list`}`,
  },
  OMNIKV_NOT_ALLOWED: {
    exit: EXIT.notAllowed,
    meaning:
      'The role or the prefix of the credential does not allow the request, or the credential was revoked. Nothing was changed.',
    next: advice`An admin sees the credentials with ${omnikv`access list`}, and issues another with ${omnikv`invite ROLE NAME`}.`,
  },
  OMNIKV_INVITATION_REJECTED: {
    exit: EXIT.notAllowed,
    meaning:
      'The invitation was already used, has expired, was revoked, or belongs to another cluster.',
    next: 'Ask an admin for a new one, which omnikv invite prints.',
  },
  OMNIKV_ACCESS_UNCHANGED: {
    exit: EXIT.failed,
    meaning:
      'The name is taken or unknown, or the limit on invitations, credentials or nodes is reached.',
    next: advice`To see the credentials and invitations: ${omnikv`access list`}. To revoke one: ${omnikv`access revoke NAME`}`,
  },
  OMNIKV_ROTATION_PENDING: {
    exit: EXIT.failed,
    meaning:
      'A step of the rotation of the authority is not possible in this phase, or still waits for nodes or clients.',
    next: advice`Every step can be repeated. To see the phase and what the next step waits for: ${omnikv`authority`}`,
  },
  OMNIKV_NODE_REMOVED: {
    exit: EXIT.invalidConfig,
    meaning:
      'The node is no longer part of its cluster, so the members reject it. Its id is never used again.',
    next: advice`To use the host again, ${{ kind: 'rejoin' }}.`,
  },
  OMNIKV_NOT_A_MEMBER: {
    exit: EXIT.invalidConfig,
    meaning: 'A node of replicate() follows the log, but has no vote yet, so it serves no call.',
    next: 'Call reconfigure() with the ids of all members, including this node. Listing it in peers is not enough.',
  },
  OMNIKV_CLUSTER_REPLACED: {
    exit: EXIT.invalidConfig,
    meaning:
      "A restore has replaced the node's cluster, so the node has retired. Its data is unchanged.",
    next: advice`To save its writes: ${omnikv`export --from data`}. If the restore was the mistake, stop the new cluster, and start the node with --ignore-successor.`,
  },
  OMNIKV_CLUSTER_EXISTS: {
    exit: EXIT.alreadyExists,
    meaning: 'init found a cluster here and did not touch it.',
    next: advice`To run it: ${startNodes()}. To move its data aside and create a new cluster: ${omnikv`init --force`}`,
  },
  OMNIKV_CLUSTER_BUSY: {
    exit: EXIT.alreadyExists,
    meaning: 'Another omnikv command is changing this cluster and did not finish in time.',
    next: 'Wait until the other command has finished, then try again.',
  },
  OMNIKV_CLUSTER_RUNNING: {
    exit: EXIT.alreadyExists,
    meaning: 'The command needs every node of the cluster to be stopped.',
    next: stopNodes(),
  },
  OMNIKV_UNKNOWN_NODE: {
    exit: EXIT.usage,
    meaning: 'The cluster has no such node.',
    next: advice`all, leader, followers and down work too. To list the nodes: ${omnikv`status`}`,
  },
  OMNIKV_INVALID_CONFIG: {
    exit: EXIT.invalidConfig,
    meaning: 'The configuration is missing or invalid.',
    next: advice`To see the file, line and key of each problem: ${omnikv`config`}`,
  },
  OMNIKV_CONFIG_CHANGED: {
    exit: EXIT.invalidConfig,
    meaning: 'pid, peers or configuration_id has changed since the data was written.',
    next: advice`Restore the old values. Only the member commands change the members, such as ${omnikv`member add`}`,
  },
  OMNIKV_IDENTITY_MISMATCH: {
    exit: EXIT.corrupt,
    meaning: 'The data directory belongs to another node or another cluster, or was copied.',
    next: advice`Put the right directory back under data/. Nothing was changed. Otherwise the data is lost. ${replaceLostData()}`,
  },
  OMNIKV_INCONSISTENT_COPY: {
    exit: EXIT.corrupt,
    meaning:
      'Data was copied while its nodes were running, and is inconsistent. Starting it could overwrite decided entries.',
    next: 'Stop the nodes of the original, copy it again, then start both.',
  },
  OMNIKV_LOGS_DIFFER: {
    exit: EXIT.corrupt,
    meaning:
      'Nodes have decided different entries, because some were started from older copies of their data. The nodes that differ from a quorum stop. They may hold the only copy of acknowledged writes.',
    next: advice`First save the keys of each stopped node: ${omnikv`export --from data/nodeN --output forked.jsonl`}. Then replace it: ${replaceNodes()}`,
  },
  OMNIKV_CORRUPT_DATA: {
    exit: EXIT.corrupt,
    meaning: 'Data on the disk is damaged, so the node cannot run.',
    next: advice`To locate the damage: ${locateDamage()}. ${replaceLostData()}`,
  },
  OMNIKV_DATA_MISSING: {
    exit: EXIT.corrupt,
    meaning:
      'The data directory of a node is gone or has lost its identity. If the node started empty under its old id, it could break its earlier promises.',
    next: advice`If the directory was moved or is not mounted, put it back, but never an older copy. Otherwise the data is lost. ${replaceLostData()}`,
  },
  OMNIKV_UNSUPPORTED_FORMAT: {
    exit: EXIT.corrupt,
    meaning:
      'Data or a request uses a format that this version of omnikv, or that of a running node, does not know.',
    next: advice`Install the version that wrote the data, or a newer one. To upgrade running nodes, run ${UPGRADE_NODES}.`,
  },
  OMNIKV_STORAGE_EXISTS: {
    exit: EXIT.alreadyExists,
    meaning: 'PersistentStorage.create found a storage or other files at this path.',
    next: 'Use PersistentStorage.open for an existing storage, or create the new one in an empty directory.',
  },
  OMNIKV_DATA_IN_USE: {
    exit: EXIT.alreadyExists,
    meaning: 'This data directory is already open, in another process or in this one.',
    next: advice`If a node has it open, run ${stopNodes()}. In a program, await close() before opening the storage again.`,
  },
  OMNIKV_DASHBOARD_RUNS: {
    exit: EXIT.alreadyExists,
    meaning: 'A cluster has one dashboard, and any number of pages can show it.',
    next: 'Open the address in the message, or stop that dashboard with Ctrl-C.',
  },
  OMNIKV_GATEWAY_RUNS: {
    exit: EXIT.alreadyExists,
    meaning: 'A Redis gateway already serves this directory or this socket.',
    next: advice`Use that gateway, or stop it with Ctrl-C or ${omnikv`stop redis`}.`,
  },
  OMNIKV_PORT_IN_USE: {
    exit: EXIT.alreadyExists,
    meaning: 'Another program listens on this port, or the port is reserved for root.',
    next: 'Stop the other program, or choose another port. Without --port, the dashboard uses a free one.',
  },
  OMNIKV_FORBIDDEN: {
    exit: EXIT.usage,
    meaning:
      'The dashboard accepts requests only from the address that it printed, so that other web pages cannot control the cluster.',
    next: 'Open the address that omnikv dashboard prints.',
  },
  OMNIKV_INSECURE_PERMISSIONS: {
    exit: EXIT.invalidConfig,
    meaning: 'The data directory is writable by users other than its owner.',
    next: 'Run chmod 700 on the directory.',
  },
  OMNIKV_WRONG_USER: {
    exit: EXIT.usage,
    meaning:
      'The cluster belongs to another user, who could not use the files that this command creates. Nothing was changed.',
    next: 'Run the command as the user who owns the cluster directory, without sudo.',
  },
  OMNIKV_IO: {
    exit: EXIT.ioError,
    meaning:
      'A call to the operating system has failed. A node stops at once if it cannot read or write its data.',
    next: advice`Correct the cause that the message names. If a node has stopped, run ${recoverNodes()}.`,
  },
  OMNIKV_PROCESS_LIMIT: {
    exit: EXIT.ioError,
    meaning: 'The limit on open files (ulimit -n), file size (ulimit -f) or memory is too low.',
    next: { kind: 'raiseLimits' },
  },
  OMNIKV_OUTPUT: {
    exit: EXIT.ioError,
    meaning:
      'Standard output cannot be written, for example because the disk is full. Nothing was changed.',
    next: 'Free space where the output goes, or write it elsewhere; then run the command again.',
  },
  OMNIKV_ANSWER_LOST: {
    exit: EXIT.unknownOutcome,
    meaning:
      'The command took effect, but its result could not be written to standard output. Running it again would apply it twice.',
    next: advice`To see the current value of a key: ${omnikv`get KEY`}. To see the state of the nodes: ${omnikv`status`}`,
  },
  OMNIKV_PARTLY_DONE: {
    exit: EXIT.unknownOutcome,
    meaning: 'The command needs several requests, and stopped after some of them had taken effect.',
    next: 'The message says how far it got. Fix the cause, then run the command again.',
  },
  OMNIKV_UNSAVED_DATA: {
    exit: EXIT.ioError,
    meaning:
      'A node was not stopped, because its files were deleted or damaged, and its data is only in its memory.',
    next: advice`If the disk is full, free some space. Before you use --force, save the data: ${omnikv`backup FILE`}`,
  },
  OMNIKV_DISK_FULL: {
    exit: EXIT.ioError,
    meaning:
      'The disk or the memory is nearly full. New writes are rejected; most reads and deletes still work.',
    next: 'Delete large values, or free the disk space or memory that the message names. Writes then resume automatically.',
  },
  OMNIKV_PATH_TOO_LONG: {
    exit: EXIT.invalidConfig,
    meaning:
      'No directory with a short enough name for the Unix sockets (107 bytes, or 103 on macOS) was found.',
    next: 'Set XDG_RUNTIME_DIR or TMPDIR to a short path.',
  },
  OMNIKV_NETWORK_DISK: {
    exit: EXIT.invalidConfig,
    meaning:
      'The data is stored on a network disk, where omnikv cannot detect that another machine has opened it.',
    next: { kind: 'useLocalDisk' },
  },
  OMNIKV_UNSUPPORTED_PLATFORM: {
    exit: EXIT.unavailable,
    meaning:
      'omnikv needs Node.js 26 or later. Clusters and PersistentStorage do not run on Windows.',
    next: 'Install Node.js 26, also if your program runs under Bun. On Windows, use WSL 2, or the library with MemoryStorage or a storage of your own.',
  },
  OMNIKV_NO_QUORUM: {
    exit: EXIT.unavailable,
    meaning:
      'No node reaches a quorum: nodes are down or paused, or links between them are cut. Nothing was proposed.',
    next: advice`To see the cause and the command that fixes it: ${omnikv`why`}. During an election, waiting is enough: ${omnikv`wait --for leader`}`,
    inProgram: advice`Call again once a majority of the nodes runs: the handle finds them by itself. To see what is missing: ${omnikv`status`}`,
  },
  OMNIKV_DEGRADED: {
    exit: EXIT.degraded,
    meaning:
      'The cluster has a leader, but some nodes are down, paused, cut off, stalled or out of disk space, or a Redis gateway or the archiver is down.',
    next: advice`To see the nodes, and the command that helps: ${omnikv`status`}`,
  },
  OMNIKV_NOT_LEADER: {
    exit: EXIT.unavailable,
    meaning: 'This node is not the leader, and cannot forward the request to one.',
    next: 'Ask the leader, or try again: an election takes less than two seconds.',
  },
  OMNIKV_RECONFIGURING: {
    exit: EXIT.unavailable,
    meaning: 'Another membership change is in progress. Nothing was proposed.',
    next: advice`Wait for that change, and then repeat yours if it is still needed. To see the result: ${omnikv`member list`}`,
  },
  OMNIKV_MEMBER_ID_USED: {
    exit: EXIT.usage,
    meaning: 'The id of a new member was used before, and other nodes may still remember it.',
    next: 'Give each new member an id higher than any used before.',
  },
  OMNIKV_NOT_ABANDONED: {
    exit: EXIT.unavailable,
    meaning:
      'Abandoning these members would be unsafe or is not needed, or a survivor cannot take part yet.',
    next: advice`To see the command that applies: ${omnikv`why`}`,
  },
  OMNIKV_NOT_RESCUED: {
    exit: EXIT.unavailable,
    meaning:
      'A rescue would be unsafe, belongs on another host or lacks a source, or a node cannot start while one is in progress.',
    next: advice`Follow the advice of the error, or run ${omnikv`why`}.`,
  },
  OMNIKV_MEMBERS_BEHIND: {
    exit: EXIT.unavailable,
    meaning:
      'The new configuration could not serve immediately: some of its members are unresponsive or have not caught up.',
    next: 'Wait until the new members have caught up, or leave out those that are down.',
  },
  OMNIKV_UNREACHABLE: {
    exit: EXIT.unavailable,
    meaning: 'No node of the cluster answered.',
    next: advice`To start the nodes of this host: ${startNodes()}. To see all nodes: ${omnikv`status`}`,
    inProgram: advice`Call again once the cluster runs: the handle connects by itself. To see how to start it: ${omnikv`status`}`,
  },
  OMNIKV_NOT_HANDED_OVER: {
    exit: EXIT.failed,
    meaning:
      'The leadership was not transferred: no follower was up to date and responded in time.',
    next: advice`Try again after ${omnikv`wait --for synced`}. To see which nodes lag or are cut off: ${omnikv`status`}`,
  },
  OMNIKV_NODE_DOWN: {
    exit: EXIT.unavailable,
    meaning: 'The specified node is not running.',
    next: advice`To bring it back, run ${recoverNodes()}.`,
  },
  OMNIKV_NODE_EXITED: {
    exit: EXIT.failed,
    meaning:
      'A node died while it was starting or running, for example at its heap limit or by a signal.',
    next: advice`To see the cause and the remedy: ${omnikv`status`}. To see the last lines of the node: ${showLogs()}`,
  },
  OMNIKV_START_TIMEOUT: {
    exit: EXIT.unavailable,
    meaning:
      'The nodes run, but had not loaded their data and elected a leader before the deadline.',
    next: advice`A large store needs a longer --timeout. To see their progress: ${omnikv`status`}`,
  },
  OMNIKV_OVERLOADED: {
    exit: EXIT.unavailable,
    meaning: 'Too many requests are waiting. This one was rejected, and had no effect.',
    next: 'Send fewer requests at once, and try again.',
    inProgram: 'Await earlier calls before you make more, then call again.',
  },
  OMNIKV_TOO_MANY_CLIENTS: {
    exit: EXIT.unavailable,
    meaning:
      'The node has reached its limit of client connections: 1,024, or fewer if `ulimit -n` is low.',
    next: 'Close unused connections. If the limit is below 1,024, give the nodes more open files: ulimit -n, or LimitNOFILE under systemd.',
    inProgram: 'Share one handle in the whole process, and close those you do not use.',
  },
  OMNIKV_SHUTTING_DOWN: {
    exit: EXIT.unavailable,
    meaning: 'The node is stopping, or the program has already closed this client or storage.',
    next: 'Try again on another node. After close(), connect or open again.',
    inProgram:
      'If the program closed the handle, connect() gives a new one. If the nodes stop, call again later.',
  },
  OMNIKV_WRONG_CLUSTER: {
    exit: EXIT.unavailable,
    meaning: 'The other end of the socket belongs to another cluster, or is another node.',
    next: 'Check the address or the cluster directory. A cluster that was restored or created again has a new id: programs must connect again, and clients on other hosts need a new invitation.',
    inProgram:
      'A handle belongs to one cluster, and a restore creates a new one. Close the handle and call connect() again. Versions and watch cursors of the old cluster no longer apply.',
  },
  OMNIKV_CERTIFICATE: {
    exit: EXIT.unavailable,
    meaning:
      'One end of a TLS connection did not accept the other: a certificate is missing, of a removed node or from another cluster, or an invitation is not valid.',
    next: advice`Check the address. To get new credentials, run this on a node, with any --prefix of the old ones: ${elsewhere(omnikv`invite ROLE NAME`)}. Then, on this host: ${omnikv`join INVITATION --force`}`,
    inProgram: advice`Check the credentials file. If the cluster was restored or created again, join it with a new invitation, and call connect() again. If a rescue or a restore has kept the clients, renew the file instead: ${omnikv`authority renew`}`,
  },
  OMNIKV_NO_CREDENTIALS: {
    exit: EXIT.invalidConfig,
    meaning:
      'A key or certificate file is missing or damaged, or the key, the certificate and the authority do not belong together.',
    next: advice`Restore the file. To get new credentials, run this on a node: ${elsewhere(omnikv`invite ROLE NAME`)}. Then, on this host: ${omnikv`join INVITATION --force`}`,
    inProgram:
      'Name the tls/client.pem that `omnikv join` wrote in the URL: ?credentials=/path/client.pem.',
  },
  OMNIKV_PROTOCOL: {
    exit: EXIT.unavailable,
    meaning: 'The other end of the socket sent bytes that are not a frame of this protocol.',
    next: 'Check that both ends run compatible versions of omnikv.',
  },
  OMNIKV_UNSUPPORTED_VERSION: {
    exit: EXIT.unavailable,
    meaning:
      'A node runs a release that has no protocol version in common with this one. The node is alive, and its cluster may be serving.',
    next: advice`To keep serving, first upgrade the older nodes to omnikv ${OLDEST_SUPPORTED_RELEASE}, one at a time. If the nodes are the newer ones, upgrade this program instead. An upgrade with a pause also keeps all data: install this release on every host, and run ${stopNodes()}. When all nodes have stopped, run ${startNodes()}`,
  },
  OMNIKV_TIMEOUT: {
    exit: EXIT.unavailable,
    meaning: 'No answer came before the deadline, and nothing was proposed.',
    next: advice`Try again with a longer --timeout. To see the cluster: ${omnikv`status`}`,
    inProgram: 'Call again, with a longer deadlineMs if the cluster is busy.',
  },
  OMNIKV_ABORTED: {
    exit: EXIT.interrupted,
    meaning: 'The program aborted the call by its `signal` before anything was changed.',
    next: 'The reason that was given to `abort` is the `cause` of the error.',
  },
  OMNIKV_UNKNOWN_OUTCOME: {
    exit: EXIT.unknownOutcome,
    meaning:
      'The request was sent but not confirmed before the deadline. It may have taken effect or may do so later, at most once.',
    next: 'Repeat the command with the printed --request-id: it takes effect at most once.',
    inProgram:
      'The write may still take effect later, even if a read does not show it now. Repeat it only if it has a condition such as ifVersion, which lets only one of the two take effect.',
  },
  OMNIKV_REQUEST_EXPIRED: {
    exit: EXIT.unknownOutcome,
    meaning:
      'The request is too old: the cluster no longer remembers whether it took effect. It was not executed now.',
    next: 'Read the key to see its current value, then send a new request.',
  },
  OMNIKV_SESSION_EXPIRED: {
    exit: EXIT.unknownOutcome,
    meaning: 'The session was evicted. Its earlier requests may have taken effect.',
    next: 'Open a new session.',
  },
  OMNIKV_STALE_REQUEST: {
    exit: EXIT.failed,
    meaning: 'A later request of the same session has been executed.',
    next: 'Number the requests of a session 1, 2, 3 … and wait for each answer.',
  },
  OMNIKV_SEQUENCE_GAP: {
    exit: EXIT.unknownOutcome,
    meaning: 'The session has not executed the request before this one.',
    next: 'Repeat the earlier request first, or open a new session.',
  },
  OMNIKV_KEY_NOT_FOUND: {
    exit: EXIT.notFound,
    meaning: 'The key has no value.',
    next: advice`--default X prints X for a missing key. To list the keys: ${omnikv`scan`}`,
  },
  OMNIKV_KEYS_SKIPPED: {
    exit: EXIT.failed,
    meaning:
      'A scan has listed only the native keys, and its range also has Redis collections, strings above 1 MiB, or binary or long names.',
    next: advice`To list the keys of every type: ${omnikv`scan PREFIX --db 0`}. --native-only accepts the listing as it is.`,
  },
  OMNIKV_CONDITION_FAILED: {
    exit: EXIT.conditionFailed,
    meaning: 'The key did not meet the condition of the command. Nothing was changed.',
    next: advice`To see its value and version: ${omnikv`get KEY --meta`}`,
  },
  OMNIKV_NOT_A_NUMBER: {
    exit: EXIT.conditionFailed,
    meaning: 'The key holds text or bytes, not a number. Nothing was changed.',
    next: advice`To see what it holds: ${omnikv`get KEY --meta`}`,
    inProgram:
      'increment() and decrement() are for keys that hold a bigint; put(key, 0n) makes it one.',
  },
  OMNIKV_OVERFLOW: {
    exit: EXIT.conditionFailed,
    meaning: 'The sum is larger than 18446744073709551615. Nothing was changed.',
    next: advice`To reset the counter: ${omnikv`put KEY 0`}`,
    inProgram: 'put(key, 0n) starts again.',
  },
  OMNIKV_UNDERFLOW: {
    exit: EXIT.conditionFailed,
    meaning: 'The result would be below zero. A missing key counts as 0. Nothing was changed.',
    next: advice`To see how much is left: ${omnikv`get KEY`}`,
    inProgram: 'Numbers are unsigned. Read the key to see how much is left.',
  },
  OMNIKV_QUOTA_EXCEEDED: {
    exit: EXIT.ioError,
    meaning:
      'The write would take the data beyond the quota. Nothing was changed. Reads and deletes still work.',
    next: advice`Delete keys, or raise the quota with ${omnikv`quota SIZE`}. To see the usage: ${omnikv`quota`}`,
  },
  OMNIKV_TRANSACTION_TOO_LARGE: {
    exit: EXIT.usage,
    meaning:
      'A transaction, or a read of several keys, has too many keys or too many bytes. Nothing was changed.',
    next: 'Split it into smaller ones. The message names the limit.',
  },
  OMNIKV_UPGRADE_PENDING: {
    exit: EXIT.unavailable,
    meaning:
      'The operation is new in this version, and a node may still run an older one, or the upgrade is not finished. Nothing was changed.',
    next: advice`To see what is older: ${omnikv`upgrade`}. Install this version there, and run ${UPGRADE_NODES}, or remove a lost node with ${omnikv`member remove NODE`}. Then run ${omnikv`upgrade finish`}.`,
  },
  OMNIKV_HISTORY_GONE: {
    exit: EXIT.notFound,
    meaning:
      'No node has the changes since that index any more, or the index belongs to another cluster. In the log library or the feed of replicate(), the entries were trimmed or compacted.',
    next: advice`Start again from the current state, with ${omnikv`watch PREFIX --state`}.`,
    inProgram: 'Read the current state again. watch({ isFromState: true }) does that by itself.',
  },
  OMNIKV_NOT_ARCHIVED: {
    exit: EXIT.notFound,
    meaning: 'The time or index is outside the archive or in a gap, or a clock was wrong then.',
    next: advice`To see the ranges that can be restored: ${omnikv`entries DIRECTORY`}`,
  },
  OMNIKV_ARCHIVE_DIFFERS: {
    exit: EXIT.failed,
    meaning:
      'The archive has entries that the cluster lacks, as after an older copy of its disks was started. Nothing is archived.',
    next: advice`Restore the archive in place of the cluster, or give those entries up: ${omnikv`adopt ARCHIVE --yes`}`,
  },
  OMNIKV_KEY_FILE: {
    exit: EXIT.invalidConfig,
    meaning:
      'The key file is missing or unusable, or is not the one that encrypted the backup or archive.',
    next: advice`Give --key-file the file that encrypted the data. To create one for new backups: ${omnikv`keygen FILE`}`,
  },
  OMNIKV_LOCK_TIMEOUT: {
    exit: EXIT.waitTimedOut,
    meaning: 'The lock was not free in time. The caller has left the queue.',
    next: advice`To see the holder and the waiters: ${omnikv`lock list`}`,
    inProgram: advice`Call again, or pass a longer waitMs. To see the holder and the queue: ${omnikv`lock list`}`,
  },
  OMNIKV_LOCK_LOST: {
    exit: EXIT.unavailable,
    meaning: 'The lock could not be renewed in time, so another client may hold it now.',
    next: 'Stop the work that the lock protects. A longer TTL tolerates longer pauses and outages.',
    inProgram: 'Stop the work that the lock protected, and acquire the lock again.',
  },
  OMNIKV_LOCK_LIMIT: {
    exit: EXIT.conditionFailed,
    meaning:
      'The lock is in use with another limit, or the cluster has too many holders and waiters.',
    next: advice`Use one limit for each name. To see the limits, holders and waiters: ${omnikv`lock list`}`,
  },
  OMNIKV_PENDING_RECONFIGURATION: {
    exit: EXIT.unavailable,
    meaning: 'A stop sign has ended this configuration, so its log accepts no more entries.',
    next: 'Ask a member of the next configuration.',
  },
  OMNIKV_WAIT_TIMEOUT: {
    exit: EXIT.waitTimedOut,
    meaning: 'The awaited condition was not met before the deadline.',
    next: advice`--timeout allows more time. To see what the cluster is waiting for: ${omnikv`why`}`,
  },
  OMNIKV_STATES_DIFFER: {
    exit: EXIT.failed,
    meaning:
      'Nodes that have applied the same entries hold different states. This should never happen.',
    next: advice`Keep a copy of the cluster directory, and report it. If a majority agrees, stop each node that differs, and replace it.`,
  },
  OMNIKV_NOT_LINEARIZABLE: {
    exit: EXIT.failed,
    meaning:
      'No order of the recorded operations explains their answers: a read was stale, or a write was lost or doubled.',
    next: 'Keep the file and the cluster directory, and report both; the window shows which operations disagree.',
  },
  OMNIKV_UNDECIDED: {
    exit: EXIT.undecided,
    meaning: 'The check reached its time or size limit without a result.',
    next: 'Try again with a longer --timeout, or when nothing is being written.',
  },
  OMNIKV_INVALID_HISTORY: {
    exit: EXIT.corrupt,
    meaning: 'The file is not a history of operations that omnikv check can read.',
    next: advice`docs/internals/formats.md describes a history. To write one: ${omnikv`bench --record FILE`}`,
  },
  OMNIKV_INVARIANT_VIOLATED: {
    exit: EXIT.failed,
    meaning: 'A simulated run violated an invariant. This is a bug in omnikv.',
    next: 'Report the printed command: it replays the run bit for bit.',
  },
  OMNIKV_NOT_SENT: {
    exit: EXIT.failed,
    meaning:
      'The operation was not sent: the run ended before its turn, or an earlier operation on the same key has an unknown outcome.',
    next: 'Resolve the first error, then rerun the operations that were not sent.',
  },
  OMNIKV_SOURCE_CHANGED: {
    exit: EXIT.failed,
    meaning:
      'A Redis has accepted writes or moved a slot while it was read, so nothing was written.',
    next: 'Stop its writers, or wait until the resharding or failover has ended, and import again.',
  },
  OMNIKV_DATA_DIFFERS: {
    exit: EXIT.failed,
    meaning:
      'The keys of the cluster differ from those of the source of an import. Nothing was written.',
    next: advice`To see what differs: ${omnikv`import SOURCE --compare`}. --replace, --keep-existing and --merge say which side counts.`,
  },
  OMNIKV_OPERATIONS_FAILED: {
    exit: EXIT.failed,
    meaning:
      'Some operations of a batch or shell failed, for different reasons. The others succeeded.',
    next: 'See the error and the line number of each failed operation.',
  },
  OMNIKV_INTERRUPTED: {
    exit: EXIT.interrupted,
    meaning: 'The command was interrupted.',
    next: advice`Run the command again. If it was changing a cluster, check the current state: ${omnikv`status`}`,
  },
} as const satisfies Record<string, RegistryEntry>;

/** The `code` of an `OmnikvError`. */
export type ErrorId = keyof typeof registry;

/** All error ids. */
export const ERROR_IDS = Object.freeze(Object.keys(registry)) as readonly ErrorId[];

/** Returns the exit status, the meaning and the next step for an error id. */
export function describeError(id: ErrorId): ErrorEntry {
  const { exit, meaning, next } = registry[id];
  return { exit, meaning, next: renderAdvice(next) };
}

/** Returns the next step for an error id, before it is worded for a reader. */
export function adviceFor(id: ErrorId): Advice {
  return registry[id].next;
}

/** Returns undefined if the error's own suggestions also suit a program. */
export function adviceForProgram(id: ErrorId): Advice | undefined {
  const entry: RegistryEntry = registry[id];
  return entry.inProgram;
}

/** Whether a string, for example from a log, is an error id. */
export function isErrorId(text: string): text is ErrorId {
  return Object.hasOwn(registry, text);
}
