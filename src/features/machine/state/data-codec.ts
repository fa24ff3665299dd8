/** Encodes the commands, results and states of a user's machine, in the format of `tagged-json.ts`. */

import {
  decodeTagged,
  encodeTagged,
  NotData,
  type EncodingRules,
} from '../../../core/base/codec/tagged-json.ts';
import { LEAVES } from './leaves.ts';
import { LossCheck } from './loss-check.ts';

/**
 * The rules for a command or a result must never change. They decide whether a command takes effect,
 * and every version that replays the log must decide the same.
 *
 * | purpose   | holes    | what the text cannot hold, such as a getter | frozen objects | `leaf` |
 * |-----------|----------|---------------------------------------------|----------------|--------|
 * | `logged`  | rejected | copied or left out                          | thawed         | no     |
 * | `effects` | rejected | copied or left out                          | thawed         | yes    |
 * | `copy`    | kept     | copied or left out                          | thawed         | yes    |
 * | `initial` | kept     | rejected                                    | thawed         | no     |
 * | `state`   | kept     | rejected                                    | kept           | no     |
 *
 * Commands and results use `logged` up to feature level 9, and `effects` from level 10 on. The two give
 * the same text for every value that `logged` accepts.
 */
export type Purpose = 'logged' | 'effects' | 'copy' | 'initial' | 'state';

const UNCHECKED = {
  logged: { keepsHoles: false, leafText: rejectInstance },
  effects: { keepsHoles: false, leafText },
  copy: { keepsHoles: true, leafText },
} satisfies Record<string, EncodingRules>;

/** Throws `NotData`, or whatever a getter of the value throws. */
export function encodeData(value: unknown, purpose: Purpose = 'logged'): string {
  if (purpose !== 'state' && purpose !== 'initial') return encodeTagged(value, UNCHECKED[purpose]);
  const check = new LossCheck();
  const text = encodeTagged(value, {
    keepsHoles: true,
    leafText: rejectInstance,
    inspect(object, name) {
      const integrity = check.inspect(object, name);
      return purpose === 'state' ? integrity : undefined;
    },
  });
  check.finish();
  return text;
}

export function decodeData(text: string): unknown {
  return decodeTagged(text, parseLeaf);
}

function rejectInstance(_value: object, name: string): never {
  throw new NotData(`an instance of ${name}`);
}

function leafText(value: object, name: string): string {
  const leaf = LEAVES.get(name);
  return leaf?.is(value) === true ? leaf.textOf(value) : rejectInstance(value, name);
}

function parseLeaf(name: string, text: string): object {
  const leaf = LEAVES.get(name);
  if (leaf === undefined) throw new SyntaxError(`the class ${name} is not known`);
  return leaf.parse(text);
}
