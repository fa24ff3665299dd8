/** Names the common mistakes of a JavaScript program, which the compiler would report in TypeScript. */

import { OmnikvError } from '../../base/errors.js';
import { isObject } from '../../base/json.js';

export function checkStorage(storage: unknown): void {
  if (hasMethod(storage, 'submit')) return;
  if (hasMethod(storage, 'then'))
    throw mistake('the storage is still a promise: await it before you build the server');
  if (isObject(storage) && hasMethod(storage.storage, 'submit'))
    throw mistake('openOrCreate returns { storage, origin }: pass only its storage');
  throw mistake('a server needs a storage, such as new MemoryStorage()');
}

export function checkLogger(logger: unknown): void {
  if (logger === undefined || ['info', 'warn', 'error'].every((name) => hasMethod(logger, name)))
    return;
  throw mistake('logger needs the methods info, warn and error');
}

export function checkAwaited(position: unknown): void {
  if (hasMethod(position, 'then'))
    throw mistake('the position is still a promise: write durable(await storage.flush())');
}

export function checkDecoded(message: unknown): void {
  if (typeof message === 'string')
    throw mistake('malformed message: it is still a string; parse it first');
  if (ArrayBuffer.isView(message))
    throw mistake('malformed message: it is still bytes; decode it first, as MessageReader does');
}

function hasMethod(value: unknown, name: string): boolean {
  return typeof (value as Record<string, unknown> | undefined)?.[name] === 'function';
}

function mistake(message: string): OmnikvError {
  return new OmnikvError('OMNIKV_INVALID_INPUT', message);
}
