/** The `cjson` library. */

import { type Members, tableOf } from '../library/define.ts';
import {
  failOnArgument,
  intArgument,
  optionArgument,
  stringArgument,
} from '../runtime/arguments.ts';
import { cellOf, setCell } from '../runtime/journal.ts';
import { allocate, charge } from '../runtime/meter.ts';
import { running } from '../runtime/run-state.ts';
import { type Native, NULL_POINTER, type Result, type Value } from '../runtime/values.ts';
import { decodeJson, type DecoderSettings } from './json-decoder.ts';
import { encodeJson, type EncoderSettings } from './json-encoder.ts';

interface CjsonSettings {
  readonly encoder: EncoderSettings;
  readonly decoder: DecoderSettings;
  /** Scripts can read and write this setting, but the encoder has no buffer to keep. */
  keepBuffer: string;
}

const MAX_INT = 2 ** 31 - 1;
const SWITCH = ['off', 'on'];

const DEFAULTS: CjsonSettings = {
  encoder: {
    maxDepth: 1_000,
    precision: 14,
    invalidNumbers: 'off',
    convertSparse: 'off',
    sparseRatio: 2,
    sparseSafe: 10,
  },
  decoder: { maxDepth: 1_000, invalidNumbers: 'on' },
  keepBuffer: 'on',
};

export const CJSON = cjsonLibrary(
  () => (running.state.cjson as CjsonSettings | undefined) ?? DEFAULTS,
  (settings) => (running.state.cjson = settings),
);

function cjsonLibrary(
  current: () => CjsonSettings,
  replace: (settings: CjsonSettings) => void,
): Members {
  const accessor =
    (maxCount: number, update: (args: Value[], settings: CjsonSettings) => Result): Native =>
    (args) => {
      if (args.length > maxCount) failOnArgument(maxCount, 'found too many arguments');
      charge(12);
      const { encoder, decoder, keepBuffer } = current();
      const copy = { encoder: { ...encoder }, decoder: { ...decoder }, keepBuffer };
      replace(copy);
      return update(args, copy);
    };
  return {
    _NAME: 'cjson',
    _VERSION: '2.1.0',
    null: NULL_POINTER,
    encode: (args) => encodeJson(onlyArgument(args)[0], current().encoder),
    decode: (args) => decodeJson(stringArgument(onlyArgument(args), 0), current().decoder),
    new: () => {
      charge(200);
      allocate(2_048);
      const cell = cellOf(DEFAULTS);
      return tableOf(
        cjsonLibrary(
          () => cell.value,
          (settings) => setCell(cell, settings),
        ),
      );
    },
    encode_max_depth: accessor(1, (args, { encoder }) => {
      return (encoder.maxDepth = integerSetting(args, 0, encoder.maxDepth, 1, MAX_INT));
    }),
    decode_max_depth: accessor(1, (args, { decoder }) => {
      return (decoder.maxDepth = integerSetting(args, 0, decoder.maxDepth, 1, MAX_INT));
    }),
    encode_number_precision: accessor(1, (args, { encoder }) => {
      return (encoder.precision = integerSetting(args, 0, encoder.precision, 1, 14));
    }),
    encode_keep_buffer: accessor(1, (args, settings) =>
      shown((settings.keepBuffer = choice(args, settings.keepBuffer, SWITCH))),
    ),
    encode_invalid_numbers: accessor(1, (args, { encoder }) =>
      shown((encoder.invalidNumbers = choice(args, encoder.invalidNumbers, [...SWITCH, 'null']))),
    ),
    decode_invalid_numbers: accessor(1, (args, { decoder }) =>
      shown((decoder.invalidNumbers = choice(args, decoder.invalidNumbers, SWITCH))),
    ),
    encode_sparse_array: accessor(3, (args, { encoder }) => [
      shown((encoder.convertSparse = choice(args, encoder.convertSparse, SWITCH))),
      (encoder.sparseRatio = integerSetting(args, 1, encoder.sparseRatio, 0, MAX_INT)),
      (encoder.sparseSafe = integerSetting(args, 2, encoder.sparseSafe, 0, MAX_INT)),
    ]),
  };
}

function onlyArgument(args: Value[]): Value[] {
  charge(40);
  return args.length === 1 ? args : failOnArgument(0, 'expected 1 argument');
}

function integerSetting(
  args: Value[],
  at: number,
  current: number,
  min: number,
  max: number,
): number {
  const value = intArgument(args, at, current);
  if (value < min || value > max) failOnArgument(0, `expected integer between ${min} and ${max}`);
  return value;
}

function choice(args: Value[], current: string, options: readonly string[]): string {
  if (typeof args[0] === 'boolean') return args[0] ? 'on' : 'off';
  return optionArgument(args, 0, options, current);
}

function shown(option: string): Value {
  return SWITCH.includes(option) ? option === 'on' : option;
}
