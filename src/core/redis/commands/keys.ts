/** The commands that test, delete, rename and copy keys. */

import type { Statement } from '../../kv/operations/index.js';
import type { Arguments } from '../model/connection.js';
import { errorReply, OK, type Reply } from '../../keyspace/model/reply.js';
import { integerOf, keyOf } from './arguments.js';
import { CommandError, syntaxError } from '../../keyspace/model/errors.js';
import { deleteInParts, readInParts } from './in-parts.js';
import {
  ALL_KEYS,
  readCommand,
  readStep,
  TWO_KEYS,
  writeCommand,
  writeStep,
  type DataCommand,
  type Step,
} from './plan.js';
import { countAt, EXISTS, existsAt, onlyIf, probe, remove, unless } from './statements.js';

const STRING_TYPE: Reply = { kind: 'status', text: 'string' };
const NO_TYPE: Reply = { kind: 'status', text: 'none' };
const NO_SUCH_KEY = errorReply('ERR no such key');

export const KEY_COMMANDS: readonly DataCommand[] = [
  writeCommand('del', -2, del, ALL_KEYS),
  writeCommand('unlink', -2, del, ALL_KEYS),
  readCommand('exists', -2, exists, ALL_KEYS),
  readCommand('touch', -2, exists, ALL_KEYS),
  readCommand('type', 2, (args) =>
    readStep([probe(keyOf(args[1]!))], (replies, at) =>
      existsAt(replies, at) ? STRING_TYPE : NO_TYPE,
    ),
  ),
  writeCommand('rename', 3, (args) => rename(args, { replaces: true }), TWO_KEYS),
  writeCommand('renamenx', 3, (args) => rename(args, { replaces: false }), TWO_KEYS),
  writeCommand('copy', -3, copy, TWO_KEYS),
];

function del(args: Arguments): Step {
  const keys = args.slice(1).map(keyOf);
  return writeStep([{ kind: 'delete', keys }], countAt, (backend) =>
    deleteInParts(backend, [keys]),
  );
}

function exists(args: Arguments): Step {
  const keys = args.slice(1).map(keyOf);
  return readInParts(
    keys,
    probe,
    (replies, at) => keys.filter((_, i) => existsAt(replies, at + i)).length,
  );
}

function rename(args: Arguments, { replaces }: { readonly replaces: boolean }): Step {
  const from = keyOf(args[1]!);
  const key = keyOf(args[2]!);
  const move: Statement[] = from === key ? [] : [{ kind: 'copy', from, key }, remove(from)];
  if (!replaces) move.unshift(unless(key, EXISTS, move.length));
  return writeStep([onlyIf(from, EXISTS, move.length), ...move], (replies, at) => {
    if (!existsAt(replies, at)) return NO_SUCH_KEY;
    return replaces ? OK : Number(!existsAt(replies, at + 1));
  });
}

function copy(args: Arguments): Step {
  let replaces = false;
  for (let at = 3; at < args.length; at++) {
    const option = args[at]!.toLowerCase();
    if (option === 'replace') replaces = true;
    else if (option === 'db' && at + 1 < args.length) {
      at += 1;
      checkDatabase(integerOf(args[at]!));
    } else throw syntaxError();
  }
  if (args[1] === args[2])
    throw new CommandError('ERR source and destination objects are the same');
  const key = keyOf(args[2]!);
  const statements: Statement[] = [{ kind: 'copy', from: keyOf(args[1]!), key }];
  if (!replaces) statements.unshift(unless(key, EXISTS));
  return writeStep(statements, (replies, at) => countAt(replies, at + statements.length - 1));
}

function checkDatabase(index: bigint): void {
  if (BigInt.asIntN(32, index) !== index) {
    throw new CommandError(
      'ERR value is out of range, value must between -2147483648 and 2147483647',
    );
  }
  if (index !== 0n) throw new CommandError('ERR DB index is out of range');
}
