/**
 * Counts the work and the memory of the running script. A charge of 1 stands for 10 to 20 ns of CPU
 * time. Memory is counted before it is allocated, and is never refunded. Frames and short lists
 * of arguments cost only work, because the depth of the stack bounds them.
 */

/** Both methods receive positive integers, and throw when a budget ends. No script can catch that. */
export interface Meter {
  charge(work: number): void;
  allocate(bytes: number): void;
}

// Small amounts are collected up to these sums, which saves a call of the meter for each.
const MAX_UNPAID_WORK = 256;
const MAX_UNPAID_BYTES = 4_096;

/** The engine's header of a string, a slice or a concatenation. */
export const STRING_BYTES = 32;
/** An element of an array, and the boxed number that it may refer to. */
export const SLOT_BYTES = 24;
const MAX_SHORT_LIST = 32;

// A script runs synchronously, so one account serves all compiled code.
const account = { meter: undefined as Meter | undefined, work: 0, bytes: 0, settledBytes: 0 };

/** Charges the meter for all that `action` does. */
export function withMeter<Outcome>(meter: Meter, action: () => Outcome): Outcome {
  const { meter: outerMeter, work, bytes } = account;
  account.meter = meter;
  account.work = account.bytes = 0;
  try {
    const outcome = action();
    settle();
    return outcome;
  } finally {
    account.meter = outerMeter;
    account.work = work;
    account.bytes = bytes;
  }
}

export function charge(work: number): void {
  if ((account.work += work) >= MAX_UNPAID_WORK) settle();
}

/** Counts memory that a script could keep alive, and the work of allocating and collecting it. */
export function allocate(bytes: number): void {
  if ((account.bytes += bytes) >= MAX_UNPAID_BYTES) settle();
}

/** The difference between two results is what was allocated in between. */
export function allocatedSoFar(): number {
  return account.settledBytes + account.bytes;
}

export function allocateString(length: number): void {
  charge(2);
  allocate(STRING_BYTES + length);
}

/** Charges for a list of arguments or results, which each call on the stack may hold a copy of. */
export function chargeList(length: number): void {
  charge(2 + length);
  if (length > MAX_SHORT_LIST) allocate(12 * length);
}

/** Charges for bytes that the engine compares or searches with native code. */
export function chargeComparison(length: number): void {
  charge(length >> 5);
}

/** Charges for bytes that a JavaScript loop or a regular expression reads one by one. */
export function chargeScan(length: number): void {
  charge(1 + (length >> 2));
}

function settle(): void {
  const { meter, bytes } = account;
  const work = account.work + Math.floor(bytes / 8);
  account.work = account.bytes = 0;
  account.settledBytes += bytes;
  if (bytes > 0) meter?.allocate(bytes);
  if (work > 0) meter?.charge(work);
}
