/**
 * The process table on any Unix, read with `ps`.
 *
 * Running `ps` takes several milliseconds, so the queries by pid of one event loop turn share one
 * call, and so do its listings of all nodes. Start times are Unix seconds, and therefore also
 * distinguish boots. The values that `ps` computes can drift by a second, so two start times within
 * two seconds are considered equal.
 */

import { hasCode } from '../../errors.ts';
import { execFile } from '../node/without-execa.ts';
import { systemError } from '../../system-error.ts';
import { epochMs, realScheduler } from '../node/real-time.ts';
import type {
  LivingProcess,
  NodeCommand,
  ProcessIdentity,
  ProcessTable,
} from '../ports/processes.ts';
import { isRunCommand } from '../ports/run-command.ts';
import { ownStartTime } from './own-start-time.ts';

/** Stored in place of a boot id, to mark a start time as coming from this adapter. */
const BOOT_ID = 'ps';
const MAX_WANDER_SECONDS = 2;
const COLUMNS = 'pid=,pgid=,stat=,lstart=,args=';
/** Makes `ps` print English month names and UTC times, whatever the user's locale. */
const ENVIRONMENT = { LC_ALL: 'C', TZ: 'UTC0' };
const MAX_OUTPUT_BYTES = 64 * 1_048_576;

const ROW = /^ *(\d+) +(\d+) +(\S+) +\w{3} +(\w{3} +\d+ +\d+:\d+:\d+ +\d{4})(?: +(.*))?$/;

export interface ProcessRow {
  readonly osPid: number;
  readonly group: number;
  /** The first letter of the process state, such as R, S, T or Z. */
  readonly state: string;
  readonly startTime: number;
  readonly command: string;
}

export class PortableProcesses implements ProcessTable {
  readonly #wanted = new Set<number>();
  #next: Promise<ReadonlyMap<number, ProcessRow>> | undefined;
  #all: Promise<readonly ProcessRow[]> | undefined;

  current(): ProcessIdentity {
    return { osPid: process.pid, startTime: ownStartTime(), bootId: BOOT_ID };
  }

  spawned(osPid: number): ProcessIdentity {
    return { osPid, startTime: Math.floor(epochMs() / 1_000), bootId: BOOT_ID };
  }

  /**
   * Builds an identity from a pid and a start time in Unix seconds, as stored in the name of the
   * socket file that locks a data directory.
   */
  named(process: Pick<ProcessIdentity, 'osPid' | 'startTime'>): ProcessIdentity {
    return { osPid: process.osPid, startTime: process.startTime, bootId: BOOT_ID };
  }

  async inspect(identity: ProcessIdentity): Promise<LivingProcess | undefined> {
    if (identity.bootId !== BOOT_ID) return undefined;
    const row = await this.#rowOf(identity.osPid);
    if (row === undefined || row.state === 'Z') return undefined;
    if (Math.abs(row.startTime - identity.startTime) > MAX_WANDER_SECONDS) return undefined;
    const isStopped = row.state === 'T';
    return { isStopped, isExiting: false, group: row.group, nodePid: nodeIn(row)?.pid };
  }

  async nodeOf(osPid: number): Promise<NodeCommand | undefined> {
    const row = await this.#rowOf(osPid);
    return row === undefined ? undefined : nodeIn(row);
  }

  async nodes(): Promise<readonly NodeCommand[]> {
    this.#all ??= endOfTurn().then(() => {
      this.#all = undefined;
      return readRows(['-A']);
    });
    return (await this.#all).flatMap((row) => nodeIn(row) ?? []);
  }

  async #rowOf(osPid: number): Promise<ProcessRow | undefined> {
    // Usually the process has exited, which the kernel can confirm without running `ps`.
    if (!isTaken(osPid)) return undefined;
    this.#wanted.add(osPid);
    this.#next ??= endOfTurn().then(async () => {
      const osPids = [...this.#wanted];
      this.#wanted.clear();
      this.#next = undefined;
      const rows = await readRows(['-p', osPids.join(',')]);
      return new Map(rows.map((row) => [row.osPid, row]));
    });
    return (await this.#next).get(osPid);
  }
}

function endOfTurn(): Promise<void> {
  return new Promise((resolve) => realScheduler.defer(resolve));
}

function isTaken(osPid: number): boolean {
  try {
    process.kill(osPid, 0);
    return true;
  } catch (error) {
    return !hasCode(error, 'ESRCH');
  }
}

async function readRows(selection: readonly string[]): Promise<readonly ProcessRow[]> {
  const { PATH } = process.env;
  const text = await new Promise<string>((resolve, reject) => {
    execFile(
      'ps',
      ['-ww', '-o', COLUMNS, ...selection],
      { env: { PATH, ...ENVIRONMENT }, maxBuffer: MAX_OUTPUT_BYTES },
      (error, output, complaint) => {
        // `ps` exits with status 1 if none of the processes exists, which is not an error.
        if (error === null || (error.code === 1 && complaint === '')) resolve(output);
        else reject(systemError(error, 'cannot list processes with ps'));
      },
    );
  });
  return parseRows(text);
}

export function parseRows(text: string): readonly ProcessRow[] {
  return text.split('\n').flatMap((line) => {
    const [, osPid, group, state = '', started = '', command = ''] = ROW.exec(line) ?? [];
    const startTime = Date.parse(`${started} UTC`) / 1_000;
    if (osPid === undefined || Number.isNaN(startTime)) return [];
    return {
      osPid: Number(osPid),
      group: Number(group),
      state: state.charAt(0),
      startTime,
      command,
    };
  });
}

/**
 * Recognises a node by its command line. `ps` joins arguments with spaces and mangles non-ASCII
 * characters, so paths are unreliable. A node therefore identifies its working directory with
 * `--place <dev>:<inode>`, and `--dir` is only a fallback. The directory of `omnikv run` is not
 * known.
 */
function nodeIn({ osPid, startTime, state, command }: ProcessRow): NodeCommand | undefined {
  if (state === 'Z') return undefined;
  const identity = { osPid, startTime, bootId: BOOT_ID };
  if (isRunCommand(command)) {
    const place = { identity: undefined, isCluster: false };
    return { identity, pid: 'any', isSpawned: false, directory: undefined, place };
  }
  const pid = / --node (\d+)(?= |$)/.exec(command)?.[1];
  const directory = / --dir (.*?)(?= --(?:node|place|recover|ipc)\b|$)/.exec(command)?.[1];
  if (pid === undefined || directory === undefined) return undefined;
  const place = / --place (\d+:\d+)(?= |$)/.exec(command)?.[1];
  return {
    identity,
    pid: Number(pid),
    isSpawned: place !== undefined,
    directory: directory.startsWith('/') ? directory : undefined,
    place: { identity: place, isCluster: place !== undefined },
  };
}
