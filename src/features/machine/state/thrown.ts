/** Carries what `apply` threw from the leader, through the log, to the caller of `submit`. */

import { isObject } from '../../../core/base/json.ts';
import { MAX_THROWN_LENGTH } from '../../../core/base/limits.ts';
import type { MachineReply } from '../../../core/store/kv/operations/machine.ts';
import { decodeData, encodeData } from './data-codec.ts';
import { messageOf } from './machine-state.ts';
import type { ErrorClass } from './machine.ts';

const BUILT_IN_CLASSES: readonly ErrorClass[] = [
  TypeError,
  RangeError,
  ReferenceError,
  SyntaxError,
  URIError,
  EvalError,
];

/** The stored form. The stack is omitted, because its paths and lines belong to one host and release. */
type Description =
  | {
      /** The names of the error's class and of its ancestors below `Error`. */
      readonly classes: readonly string[];
      readonly name: string;
      /** Each field is encoded on its own, so that one which is not data costs no other. */
      readonly fields: readonly (readonly [string, string])[];
    }
  | { readonly value: string };

/** The reply to a command in which `apply` threw this. It never throws. */
export function failureOf(thrown: unknown): MachineReply {
  const message = messageOf(thrown);
  const description = attempt(() => JSON.stringify(describe(thrown)));
  if (description === undefined || description.length > 4 * MAX_THROWN_LENGTH)
    return { kind: 'threw', message };
  return { kind: 'threwValue', message, thrown: description };
}

/** Creates what `apply` threw again. An error gets the nearest of its classes that is known here. */
export function reviveThrown(
  { message, thrown }: Extract<MachineReply, { kind: 'threwValue' }>,
  ownClasses: readonly ErrorClass[] = [],
): unknown {
  const description = JSON.parse(thrown) as Description;
  if ('value' in description) return decodeData(description.value);
  const known = [...ownClasses, ...BUILT_IN_CLASSES];
  const [Class = Error] = description.classes.flatMap(
    (name) => known.find((each) => each.name === name) ?? [],
  );
  // The parameters of the user's constructor are unknown, so it is not called.
  const error = Reflect.construct(Error, [message], Class) as Error;
  const property = { writable: true, configurable: true };
  Object.defineProperty(error, 'name', { ...property, value: description.name });
  for (const [key, text] of description.fields)
    Object.defineProperty(error, key, { ...property, enumerable: true, value: decodeData(text) });
  return error;
}

function describe(thrown: unknown): Description {
  if (!Error.isError(thrown) && !(thrown instanceof Error))
    return { value: encodeData(thrown, 'copy') };
  const fields: [string, string][] = [];
  let leftLength = MAX_THROWN_LENGTH;
  // `code` may be a getter of the class.
  for (const key of new Set([...('code' in thrown ? ['code'] : []), ...Object.keys(thrown)])) {
    if (key === 'message' || key === 'stack') continue;
    const text = attempt(() => encodeData(Reflect.get(thrown, key), 'copy'));
    if (text === undefined || key.length + text.length > leftLength) continue;
    leftLength -= key.length + text.length;
    fields.push([key, text]);
  }
  return { classes: classesOf(thrown), name: thrown.name, fields };
}

function classesOf(error: Error): string[] {
  const names: string[] = [];
  let prototype: unknown = Object.getPrototypeOf(error);
  for (; isObject(prototype); prototype = Object.getPrototypeOf(prototype)) {
    const { name } = prototype.constructor;
    if (name === 'Error') break;
    names.push(name);
  }
  return names;
}

/** A value may not be data, and a getter of the user may throw. */
function attempt(encode: () => string): string | undefined {
  try {
    return encode();
  } catch {
    return undefined;
  }
}
