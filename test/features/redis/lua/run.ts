/** Runs Lua source in a sandbox without a host. */

import {
  compile,
  type Meter,
  readOnlyTableOf,
  Sandbox,
  textOf,
  type Value,
} from '../../../../src/features/redis/lua/index.ts';

export class OverBudget extends Error {}

export class CountingMeter implements Meter {
  private readonly maxWork;
  private readonly maxBytes;
  work = 0;
  bytes = 0;

  constructor(maxWork = 10_000_000, maxBytes = 64 * 2 ** 20) {
    this.maxWork = maxWork;
    this.maxBytes = maxBytes;
  }

  charge(work: number): void {
    checkAmount(work);
    if ((this.work += work) > this.maxWork) throw new OverBudget('work');
  }

  allocate(bytes: number): void {
    checkAmount(bytes);
    if ((this.bytes += bytes) > this.maxBytes) throw new OverBudget('memory');
  }
}

/** A negative amount or NaN would extend the budget. */
function checkAmount(amount: number): void {
  if (!Number.isInteger(amount) || amount <= 0) throw new Error(`the meter was given ${amount}`);
}

export const sandbox = new Sandbox({ INPUT: false, host: readOnlyTableOf({ version: 1 }) });

/** Returns the script's result as `tostring` shows it, or `error: ` and the message. */
export function run(source: string, meter: Meter = new CountingMeter(), input?: Value): string {
  const compiled = compile(source, '@s', meter);
  const outcome =
    compiled.kind === 'done'
      ? sandbox.run(compiled.value, { meter, globals: { INPUT: input ?? false }, seed: () => 0 })
      : compiled;
  if (outcome.kind === 'exhausted') return `exhausted: ${outcome.reason}`;
  return outcome.kind === 'done' ? textOf(outcome.value) : `error: ${textOf(outcome.error.value)}`;
}
