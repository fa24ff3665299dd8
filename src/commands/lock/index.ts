import { string as stringArgument } from '@oclif/core/args';
import { omnikv } from '../../core/base/advice/index.ts';
import { timeoutFlag } from '../../cli/base/flags.ts';
import { FatalInterrupt } from '../../cli/job/fatal-interrupt.ts';
import { prepareJob, type ProcessEnd } from '../../cli/job/supervised-job.ts';
import { lockFlags, openLocks, type Lock, type Locker } from '../../cli/operations/lock-flags.ts';
import { StoreCommand } from '../../cli/operations/store-command.ts';
import { quoteForMessage } from '../../cli/terminal/output.ts';
import { OmnikvError } from '../../core/base/errors.ts';

/**
 * A lost lock is reported a tenth of the TTL before it can expire. The job may use half of that to
 * stop, and the other half is for killing it.
 */
const GRACE_SHARE = 0.05;

export default class LockCommand extends StoreCommand {
  static override summary = 'Run a command while holding a lock.';
  static override usage = 'lock NAME [FLAGS] -- COMMAND...';
  static override description =
    'Waits for the lock, runs COMMAND with OMNIKV_LOCK_NAME and OMNIKV_LOCK_FENCE in its ' +
    'environment, releases the lock, and exits with the status of COMMAND. Standard input, ' +
    'output and signals are passed on; --json affects only errors of omnikv. If the lock is ' +
    'lost, COMMAND and every process that it started get SIGTERM, then SIGKILL after a twentieth ' +
    'of the TTL, and the status is 69. If omnikv itself is stopped or killed, those processes ' +
    'also end before the next holder starts. If the lock is not acquired within --wait, the ' +
    'status is 124.';
  static override examples = [
    '<%= config.bin %> lock nightly -- echo only one at a time',
    '<%= config.bin %> lock builds --limit 4 --wait 30s -- printenv OMNIKV_LOCK_FENCE',
  ];
  static override args = {
    name: stringArgument({
      description: 'the name of the lock',
      required: true,
      ignoreStdin: true,
    }),
    command: stringArgument({
      description: 'the program and its arguments',
      multiple: true,
      ignoreStdin: true,
    }),
  };
  static override flags = {
    ...lockFlags,
    timeout: timeoutFlag(),
  };

  readonly #fatalInterrupt = new FatalInterrupt();
  #isRunning = false;
  #end: ProcessEnd | undefined;

  /** While the child process runs, it handles Ctrl-C itself. */
  protected override interrupt(): void {
    if (!this.#isRunning) super.interrupt();
  }

  protected override async finally(error: Error | undefined): Promise<void> {
    this.#fatalInterrupt.raiseAfter(this.#end);
    await super.finally(error);
  }

  async run(): Promise<void> {
    this.#fatalInterrupt.listen();
    const { args, flags } = await this.parse(LockCommand);
    const { name, command = [] } = args;
    this.#checkCommand(command);
    const locker = openLocks(await this.openClient(flags), flags);
    const job = await prepareJob({
      graceMs: GRACE_SHARE * flags.ttl,
      killAfterMs: flags['kill-after'],
      leftovers: 'stay',
    });
    try {
      const lock = await this.#acquire(locker, name);
      this.#isRunning = true;
      const running = job.run(lock, command, {
        OMNIKV_LOCK_NAME: lock.name,
        OMNIKV_LOCK_FENCE: String(lock.fence),
      });
      this.interruption.end();
      const end = await running;
      this.#end = end;
      if (end.kind === 'notStarted') {
        this.output.warn(end.message);
        process.exitCode = end.status;
      } else if (lock.isHeld) process.exitCode = end.status;
      else {
        const message = `lock ${quoteForMessage(name)} was lost while the command ran`;
        throw new OmnikvError('OMNIKV_LOCK_LOST', message);
      }
    } finally {
      job.close();
      await locker.close();
    }
  }

  async #acquire(locker: Locker, name: string): Promise<Lock> {
    const { interruption } = this;
    // A signal during the wait must give up this process's place in the lock's queue, or the queue
    // would stall until that place expires.
    interruption.begin();
    try {
      return await this.step(`waiting for lock ${quoteForMessage(name)}`, () =>
        locker.acquire(name, interruption.signal),
      );
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      const interrupted = interruption.error('the wait for the lock was interrupted', [
        omnikv`lock list`,
      ]);
      // Drop the client library's suggestions, which are written for programs.
      throw interrupted ?? new OmnikvError(error.code, error.message, { cause: error.cause });
    }
  }

  /** Requires `--` before COMMAND, whose flags could otherwise be taken for omnikv's own. */
  #checkCommand(command: readonly string[]): void {
    const dashes = this.argv.indexOf('--');
    const isAfterDashes = dashes !== -1 && this.argv.length - dashes > command.length;
    if (isAfterDashes && (command[0] ?? '') !== '') return;
    throw new OmnikvError('OMNIKV_USAGE', 'lock takes a name, then --, then the command to run', {
      suggestions: [omnikv`lock NAME -- COMMAND`, omnikv`lock list`],
    });
  }
}
