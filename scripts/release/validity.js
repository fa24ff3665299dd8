/** Decides which kept results count for a release, and sums them up for its record. */

/** These parts must pass on the final source. The others must pass once for each release. */
export const GATE = ['ci', 'core', 'explore', 'simulator'];

/** The reason to run a test that has failed on the current source. */
export const FAILED = 'it failed';

/** A result has two trees if the files changed while its test ran. */
const ranOn = (result, tree) => String(result.trees) === tree;

/** Returns why a test must run, or undefined if its `result` counts. `source` comes from `readSource`. */
export function reasonToRun({ part, result, mayBeShort }, source) {
  if (result === undefined) return 'it has no result';
  const hasFailed = result.failures.length > 0;
  if (ranOn(result, source.tree)) return hasFailed ? FAILED : undefined;
  const commit = result.commit.slice(0, 8);
  if (hasFailed) return `it failed at ${commit}`;
  if (GATE.includes(part)) return `the source has changed since it passed at ${commit}`;
  if (result.isShort && !mayBeShort) return 'it ran shortened, and its subject has changed since';
  if (result.version !== source.version) return 'it passed for another version';
  if (!source.history.has(result.commit)) return `it passed at ${commit}, which this branch lacks`;
  if (!ranOn(result, source.history.get(result.commit)))
    return 'it passed with uncommitted changes';
  return undefined;
}

export function groupBy(items, keyOf) {
  return [...Map.groupBy(items, keyOf).values()];
}

/** Returns a line for each part and reason that keeps the release check from passing. */
export function openParts(tests) {
  const open = tests.filter(({ reason }) => reason !== undefined);
  return groupBy(open, ({ part, reason }) => `${part} ${reason}`).map(([first, ...others]) => {
    const more = others.length > 0 ? ` (and ${others.length} more)` : '';
    return `  ${first.part.padEnd(13)} ${first.file}${more}: ${first.reason}`;
  });
}

/**
 * The record of a release, whose `source` is committed and whose `tests` all count. A part that was continued
 * after a fix has one entry for each commit. Its seconds are the sum over its tests, which may overlap.
 */
export function recordOf(tests, source) {
  const commitOf = ({ result }) => (ranOn(result, source.tree) ? source.commit : result.commit);
  const groups = groupBy(tests, (test) => `${test.part} ${commitOf(test)} ${test.result.node}`);
  const parts = groups.map((group) => ({
    part: group[0].part,
    commit: commitOf(group[0]),
    node: group[0].result.node,
    seconds: Math.round(group.reduce((sum, { result }) => sum + result.seconds, 0)),
    isShort: group.some(({ result }) => result.isShort),
    passed: group.map(({ file }) => file),
    flaky: group.filter(({ result }) => result.isRepeat).map(({ file }) => file),
  }));
  return { version: source.version, commit: source.commit, parts };
}
