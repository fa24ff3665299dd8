import { describe, expect, it } from 'vitest';

import { eventsIn, excessOf, tally } from '../../scripts/jobs/tally.js';

const NAME = 'celery:beside';
const RESTORE = { rollback: { fromMs: 40_000, toMs: 50_000 } };

/** Each step of `history` is `SECOND VERB ID`. The count has begun at 10 s, and ends at 100 s. */
function excessesIn(history, allowance = {}) {
  const log = history.replaceAll(/(\d+) (\w+ \d+)(?:, )?/g, (_, second, event) => {
    return `${new Date(second * 1_000).toISOString()} ${NAME} ${event}\n`;
  });
  const period = { fromMs: 0, begunMs: 10_000, readyMs: 10_000, toMs: 100_000, allowance };
  const rollbacks = allowance.rollback === undefined ? [] : [allowance.rollback];
  return excessOf(tally(NAME, eventsIn(log, NAME), period, rollbacks)).map(({ kind }) => kind);
}

describe('the count of a drill', () => {
  it.each([
    ['a job that runs before its acknowledgement', '20 ran 1, 21 added 1'],
    ['a held job that runs after the count', '20 held 1, 110 ran 1'],
    ['either outcome of an unacknowledged job', '20 failed 1, 21 failed 2, 22 ran 2'],
    ['the backlog of the next count', '110 held 1'],
    ['an exit while the load starts', '5 exited 1'],
    ['the losses that a restore explains', '45 held 1, 46 stored 2, 110 missing 2', RESTORE],
    ['a repeat that a restore explains', '39 added 1, 45 ran 1, 70 ran 1', RESTORE],
    ['as many losses as allowed', '20 added 1', { lost: { celery: 1 } }],
  ])('accepts %s', (_, history, allowance) => {
    expect(excessesIn(history, allowance)).toEqual([]);
  });

  it.each([
    ['a lost job', ['lost'], '20 added 1'],
    ['a lost backlog from before its beginning', ['lost'], '5 held 1'],
    ['a loss beside a repeat', ['lost', 'repeated'], '20 added 1, 21 added 2, 22 ran 1, 23 ran 1'],
    ['a held job that was stored twice', ['repeated'], '20 held 1, 110 ran 1, 111 ran 1'],
    ['an unacknowledged job that runs twice', ['repeated'], '20 failed 1, 21 ran 1, 22 ran 1'],
    ['a job that was safe before a restore', ['lost'], '39 held 1', RESTORE],
    ['a job that the restored cluster loses', ['lost'], '51 held 1', RESTORE],
    [
      'a session that was safe before a restore',
      ['missing'],
      '39 stored 1, 110 missing 1',
      RESTORE,
    ],
    ['an old job that a restore repeats', ['repeated'], '20 ran 1, 70 ran 1', RESTORE],
    ['a third run after a restore', ['repeated'], '45 ran 1, 70 ran 1, 80 ran 1', RESTORE],
    ['one repeat too many', ['repeated'], '20 ran 1, 21 ran 1, 22 ran 1', { repeated: 1 }],
    ['a loss that only another library may have', ['lost'], '20 added 1', { lost: { rq: 1 } }],
    ['an exit', ['exits'], '20 exited 0'],
    ['a failed write, if none may fail', ['failed'], '20 failed 1', { failed: 0 }],
    ['a worker that pauses', ['pause'], '55 added 1, 90 ran 1', { pauseSeconds: 60 }],
  ])('reports %s', (_, kinds, history, allowance) => {
    expect(excessesIn(history, allowance)).toEqual(kinds);
  });
});
