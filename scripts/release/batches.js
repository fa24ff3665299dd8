/** Groups test files into runs of Vitest, and decides what a run has shown about each file. */

/** At their whole size, these files need the machine for themselves. */
const SLOW = /^test\/(long|redis-clients)\//;

/** A command or a slow file is a batch of its own, so that an interruption loses only its result. */
export function batchesOf(tests) {
  const alone = tests.filter(({ project, file }) => project === undefined || SLOW.test(file));
  const together = tests.filter((test) => !alone.includes(test));
  return [together, ...alone.map((test) => [test])].filter((batch) => batch.length > 0);
}

/** Files share processes, so an error outside the tests may come from any file of the batch. */
function faultOfRun({ status, end, results }) {
  if (end === undefined || end.reason === 'interrupted')
    return `Vitest did not finish (${status}).`;
  if (end.errors.length > 0) return `An error occurred outside the tests:\n${end.errors[0]}`;
  const isExplained = status === 0 || results.some(({ failures }) => failures.length > 0);
  return isExplained ? undefined : `Vitest failed without a failed test (${status}).`;
}

/**
 * Returns a result for each of `files`. `run` has Vitest's exit `status` or signal, the `results` in
 * its report, and the `end` that end-reporter.js has written, if any.
 */
export function resultsOf(files, run) {
  const fault = faultOfRun(run);
  return files.map((file) => {
    const none = { file, seconds: 0, passed: 0, failures: [], skips: [] };
    const result = run.results.find((each) => each.file === file) ?? none;
    if (result.failures.length > 0) return result;
    const isEmpty = result.passed + result.skips.length === 0;
    const message = fault ?? (isEmpty ? 'No test of this file ran.' : undefined);
    return message === undefined ? result : { ...result, failures: [{ name: file, message }] };
  });
}
