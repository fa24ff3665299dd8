import type { Generator } from '../choices.ts';
import { unorderedPage } from '../normalizers.ts';

/** The options that older commands have gained since Redis 7.2. */
export const NEWER_OPTIONS: Generator = {
  next(c) {
    const [string, hash, stream] = [c.key('string'), c.key('hash'), c.key('stream')];
    const value = () => c.word('a b 1 01');
    const id = () => c.word('1-0 2-0 2-1 3-0 4-7 5-0');
    const comparison = [c.word('IFEQ IFEQ IFNE'), value()];
    return [
      c.prng.pick([
        ['SET', string, value(), ...comparison, ...c.options(2, 'GET', 'KEEPTTL', ['EX', '9999'])],
        [
          'SET',
          string,
          value(),
          ...c.options(2, 'NX', 'XX', 'GET'),
          ...c.options(1, comparison, 'IFEQ'),
        ],
        ['HSET', hash, value(), value()],
        ['HSCAN', hash, '0', ...c.options(3, 'NOVALUES', ['MATCH', '*1'], ['COUNT', '99'])],
        ['SCAN', '0', 'NOVALUES'],
        ['XADD', stream, id(), 'f', value()],
        ['XDEL', stream, id()],
        [
          'XREAD',
          ...c.options(1, ['COUNT', '2']),
          'STREAMS',
          stream,
          c.key('stream'),
          '+',
          c.word('+ 0 $'),
        ],
        ['DEL', c.key()],
      ]),
    ];
  },
  dump: (key) => [['GET', key]],
  normalizers: { hscan: (reply) => unorderedPage(reply) },
};
