/** The call stack, which bounds recursion and gives errors their positions. */

import { charge, allocateString } from './meter.ts';
import type { Value } from './values.ts';

export interface Chunk {
  /** The name that the chunk was compiled under, such as `@user_script`. */
  readonly name: string;
  /** The form of the name that error messages show. */
  readonly label: string;
  /** An upper bound for the memory of the compiled code. */
  readonly sizeBytes: number;
}

/** A place that calls a function or can fail. */
export interface Site {
  /** Undefined in native code. */
  readonly chunk: Chunk | undefined;
  readonly line: number;
  /** The variable or field through which the function is called. */
  readonly calleeName: string;
  readonly isMethodCall: boolean;
  /** The number of JavaScript frames between the start of the enclosing function and the callee. */
  readonly height: number;
}

export function nativeSite(height: number): Site {
  return { chunk: undefined, line: 0, calleeName: '?', isMethodCall: false, height };
}

export const NATIVE_SITE = nativeSite(8);

/**
 * The most JavaScript frames that a script may occupy. Before they are optimized, they fill about
 * two thirds of Node's default stack. The rest is left for the host's functions and for the engine,
 * which aborts the process if it has to compile a regular expression at the very end of the stack.
 */
const MAX_HEIGHT = 5_000;

/** An error leaves the stack as it was, and the code that catches the error unwinds it. */
export const stack = { sites: [] as Site[], depth: 0, height: 0 };

export function enter(site: Site): void {
  if ((stack.height += site.height) > MAX_HEIGHT) failAt(site, 'stack overflow');
  stack.sites[stack.depth++] = site;
}

export function leave(site: Site): void {
  stack.height -= site.height;
  stack.depth--;
}

/** Accounts for the frames of recursive native code. A negative count releases them. */
export function occupy(frameCount: number): void {
  if ((stack.height += frameCount) > MAX_HEIGHT) fail('stack overflow');
}

/** Level 1 is the place that called the running native function, and level 2 called that one. */
export function siteAt(level: number): Site {
  return (level <= stack.depth ? stack.sites[stack.depth - level] : undefined) ?? NATIVE_SITE;
}

/** An error that `pcall` can catch. It is no `Error`, whose stack trace would cost microseconds. */
export class LuaError {
  readonly value: Value;
  /** The innermost place in Lua code at the time of the error. */
  readonly site: Site;

  constructor(value: Value, site: Site) {
    this.value = value;
    this.site = site;
  }
}

export function raise(value: Value, site: Site = NATIVE_SITE): never {
  charge(250);
  let place = site;
  for (let level = 1; place.chunk === undefined && level <= 2; level++) place = siteAt(level);
  // oxlint-disable-next-line typescript/only-throw-error
  throw new LuaError(value, place);
}

/** Raises a message that starts with the position of the site, if it has one. */
export function failAt(site: Site, message: string): never {
  raise(withPosition(site, message), site);
}

/** Raises an error of the running native function, at the position of its caller. */
export function fail(message: string): never {
  failAt(siteAt(1), message);
}

export function withPosition({ chunk, line }: Site, message: string): string {
  allocateString(message.length + 80);
  return chunk === undefined ? message : `${chunk.label}:${line}: ${message}`;
}
