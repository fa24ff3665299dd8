import type { Generator } from '../choices.ts';

/** A group that reads while entries are added, deleted and trimmed, which its counters must follow. */
export const GROUP_PROGRESS: Generator = {
  next(c) {
    const id = () => String(c.prng.int(0, 8));
    const readCount = () => c.options(1, ['ENTRIESREAD', id()]);
    const step = () =>
      c.prng.pick([
        ['XREADGROUP', 'GROUP', 'g', 'ann', 'COUNT', c.word('1 1 2'), 'STREAMS', 'x', '>'],
        ['XREADGROUP', 'GROUP', 'g', 'ann', 'COUNT', c.word('1 3 9'), 'STREAMS', 'x', '>'],
        ['XADD', 'x', '8-*', 'f', 'v'],
        ['XDEL', 'x', id()],
        ['XDEL', 'x', id(), id()],
        ['XTRIM', 'x', 'MAXLEN', id()],
        ['XGROUP', 'SETID', 'x', 'g', id(), ...readCount()],
      ]);
    return [
      ['DEL', 'x'],
      ...['1', '2', '3', '4', '5', '6'].map((ms) => ['XADD', 'x', ms, 'f', 'v']),
      ['XGROUP', 'CREATE', 'x', 'g', c.word('0 0 2 $'), ...readCount()],
      ...c.some(4, 8, () => [step(), ['XINFO', 'GROUPS', 'x']]).flat(),
    ];
  },
  dump: () => [],
};
