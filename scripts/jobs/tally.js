/** Reads the timestamped output of a load, and compares one period of it with an allowance. */

const libraryOf = (name) => name.split(':')[0];

/** Such a program appends to a list and reads on from its last position, so the list is its backlog. */
export const isList = (name) => libraryOf(name) === 'list';

export function eventsIn(log, name) {
  const lines = log.matchAll(new RegExp(`^(\\S+) ${name} (\\w+) (\\d+)`, 'gm'));
  return Array.from(lines, ([, time, verb, id]) => {
    return { atMs: Date.parse(time), verb, id: Number(id) };
  });
}

/** Returns all runs of each job except its last. */
function repeatedRuns(runs) {
  const lastRuns = new Map(runs.map((run) => [run.id, run]));
  return runs.filter((run) => lastRuns.get(run.id) !== run);
}

function longestPauseMs(events, { readyMs, toMs }) {
  const times = [readyMs, ...events.map(({ atMs }) => Math.max(atMs, readyMs)), toMs];
  return times.slice(1).reduce((longest, atMs, at) => Math.max(longest, atMs - times[at]), 0);
}

/** A loss belongs to the period of the acknowledgement, and a repeat to that of the earlier run. */
export function tally(name, events, period, rollbacks) {
  const isIn = ({ fromMs, toMs }, { atMs }) => fromMs < atMs && atMs <= toMs;
  const ever = (verb) => events.filter((event) => event.verb === verb);
  const during = (verb) => ever(verb).filter((event) => isIn(period, event));
  const sinceBegin = (verb) => during(verb).filter(({ atMs }) => atMs >= period.begunMs);
  const mark = (event) => ({ ...event, isExcused: rollbacks.some((span) => isIn(span, event)) });
  const [ran, gone] = ['ran', 'missing'].map((verb) => new Set(ever(verb).map(({ id }) => id)));
  const jobs = [...during('added'), ...during('held')];
  // The period's backlog runs after its end, and a job that was stored twice shows only then.
  const heldAtMs = new Map(ever('held').map(({ id, atMs }) => [id, atMs]));
  const isOwn = ({ id, atMs }) => isIn(period, { atMs: heldAtMs.get(id) ?? atMs });
  const pausesMs = [during('added'), during('ran')].map((each) => longestPauseMs(each, period));
  return {
    name,
    allowance: period.allowance,
    jobCount: jobs.length,
    sessionCount: during('stored').length,
    lost: jobs.filter(({ id }) => !ran.has(id)).map(mark),
    repeated: repeatedRuns(ever('ran')).filter(isOwn).map(mark),
    missing: during('stored')
      .filter(({ id }) => gone.has(id))
      .map(mark),
    failed: sinceBegin('failed'),
    exits: sinceBegin('exited'),
    pauseSeconds: Math.max(...pausesMs) / 1_000,
  };
}

/** Returns each way in which a tally exceeds its allowance. */
export function excessOf(count) {
  const { name, allowance, pauseSeconds } = count;
  const limits = [
    ['lost', 'lost jobs', allowance.lost?.[libraryOf(name)] ?? 0],
    ['repeated', 'repeated jobs', allowance.repeated ?? 0],
    ['missing', 'lost sessions', 0],
    ['failed', 'failed writes', allowance.failed ?? Infinity],
    ['exits', 'exits', allowance.exits ?? 0],
  ];
  const excesses = limits.flatMap(([kind, words, limit]) => {
    const ids = count[kind].filter(({ isExcused }) => !isExcused).map(({ id }) => id);
    const text = `${name} has ${ids.length} ${words}, and may have ${limit}: ${ids.slice(0, 10).join(', ')}`;
    return ids.length > limit ? [{ name, kind, text }] : [];
  });
  if (pauseSeconds > (allowance.pauseSeconds ?? Infinity)) {
    const text = `${name} has paused for more than ${allowance.pauseSeconds} s`;
    excesses.push({ name, kind: 'pause', text });
  }
  return excesses;
}
