/**
 * Runs a function of a user's machine with a `Date` that is ahead. Two calls usually fall into one
 * millisecond, so they would otherwise agree although the function reads the clock.
 */

let shiftMs = 0;
let cached: { readonly real: DateConstructor; readonly later: DateConstructor } | undefined;

export function withLaterClock<Value>(byMs: number, run: () => Value): Value {
  const real = globalThis.Date;
  if (cached?.real !== real) cached = { real, later: laterThan(real) };
  install(real, cached.later);
  shiftMs = byMs;
  try {
    return run();
  } finally {
    // Code that has kept the replacement gets the real time from now on.
    shiftMs = 0;
    install(real, real);
  }
}

/** Leaves `Date` as it is if the program has frozen the built-in objects. */
function install(real: DateConstructor, Class: DateConstructor): void {
  try {
    // `date.constructor === Date` must stay true.
    (real.prototype as object).constructor = Class;
    globalThis.Date = Class;
  } catch {
    // The function then runs with the real clock.
  }
}

function laterThan(real: DateConstructor): DateConstructor {
  const now = (): number => real.now() + shiftMs;
  return new Proxy(real, {
    get: (target, key) => (key === 'now' ? now : (Reflect.get(target, key) as unknown)),
    apply: (target) => String(new target(now())),
    construct: (target, given, newTarget) =>
      Reflect.construct(target, given.length === 0 ? [now()] : given, newTarget) as object,
  });
}
