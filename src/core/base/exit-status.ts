/**
 * The exit statuses of the CLI, from which a script can tell the outcome without parsing output
 * (U10). The numbers are a public interface and never change their meaning.
 */

/** Exit statuses by name. */
export const EXIT = {
  done: 0,
  /** The command failed and had no effect, except for the operations of a batch that succeeded. */
  failed: 1,
  undecided: 2,
  degraded: 3,
  notFound: 4,
  conditionFailed: 5,
  usage: 64,
  corrupt: 65,
  unavailable: 69,
  alreadyExists: 73,
  /**
   * A disk error, a lack of memory, a process limit, an exceeded quota, or a read-only command
   * could not write to standard output.
   */
  ioError: 74,
  /** The command may have taken effect, partly or fully. Check before repeating it. */
  unknownOutcome: 75,
  notAllowed: 77,
  invalidConfig: 78,
  waitTimedOut: 124,
  interrupted: 130,
} as const;

/** An exit status of the CLI. */
export type ExitStatus = (typeof EXIT)[keyof typeof EXIT];
