import type { Choices, Command, Generator } from '../choices.ts';

const VALUES = ['a', 'A', 'b', '1', '01', '1.0', '', 'a\0', '\xff'];

/** Mixes a conditional delete with writes of its keys, and also runs it in scripts. */
function generatorOf(deletion: (c: Choices, key: string, value: string) => Command): Generator {
  return {
    next(c) {
      const [key, value] = [c.key('string'), c.prng.pick(VALUES)];
      const compared = c.prng.chance(0.5) ? value : c.prng.pick(VALUES);
      const command = deletion(c, key, compared);
      const script = ['EVAL', 'return redis.pcall(unpack(ARGV))', '0'];
      const setUp = c.prng.pick([
        ['SET', key, value, ...c.options(1, ['EX', '9999'])],
        ['SET', key, value],
        ['INCR', key],
        ['RPUSH', key, value],
        ['DEL', key],
      ]);
      // A script gets another error for a wrong arity, whose text differs between the servers.
      const isScripted = command.length > 2 && command.length < 5 && c.prng.chance(0.2);
      return [setUp, isScripted ? [...script, ...command] : command, ['EXISTS', key]];
    },
    dump: (key) => [['TYPE', key]],
  };
}

export const DELEX = generatorOf((c, key, value) => {
  const condition = c.word('IFEQ IFEQ ifeq IFNE IfNe NX');
  const usual = [key, condition, value];
  return ['DELEX', ...c.prng.pick([usual, usual, usual, [key], [key, condition], [...usual, 'x']])];
});

export const DELIFEQ = generatorOf((c, key, value) => [
  'DELIFEQ',
  ...(c.prng.chance(0.9) ? [key, value] : c.prng.pick([[key], [key, value, 'x', 'y']])),
]);
