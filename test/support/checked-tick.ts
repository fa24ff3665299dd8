/**
 * Ticks of a test cluster, with a check of `quietTicks`.
 */

import type { OmniPaxos } from '../../src/core/log/omnipaxos/omnipaxos.ts';
import { InvariantViolation } from './invariants.ts';

/**
 * Ticks once. A tick that was announced as quiet must only advance counters, or an owner that
 * sleeps through it would be late.
 */
export function checkedTick<T>(omniPaxos: OmniPaxos<T>): void {
  const isQuiet = omniPaxos.quietTicks > 0;
  omniPaxos.tick();
  if (!isQuiet) return;
  const made = [...omniPaxos.takeOutgoingMessages(), ...omniPaxos.takeEvents()];
  if (made.length === 0 && !omniPaxos.hasUnflushed) return;
  throw new InvariantViolation(`a quiet tick made ${JSON.stringify(made)}`);
}
