/**
 * What the nodes have seen working, and so expect to go on working. These are stored settings, so
 * that neither a restart nor a new leader ends an alert. A restored cluster begins without them.
 */

import type { KvStateMachine } from './kv-state-machine.ts';
import { storedSetting } from './redis/settings.ts';

export const EXPECTATIONS = {
  /** `yes UNIX_MS` once a gateway has served, and `no UNIX_MS` after `omnikv redis --forget`. */
  gateways: 'expected-gateways',
  /** The digests of the queues that have had a worker, and `TIMER@UNIX_MS` for each trouble of a queue, separated by spaces. */
  workers: 'expected-workers',
} as const;

export type Expectation = keyof typeof EXPECTATIONS;

export function isExpectationKey(key: string): boolean {
  return Object.values<string>(EXPECTATIONS).includes(key);
}

export function expectationOf({ store }: Pick<KvStateMachine, 'store'>, name: Expectation): string {
  return storedSetting(store.redis, EXPECTATIONS[name]) ?? '';
}

export function expectsGateway(state: Pick<KvStateMachine, 'store'>): boolean {
  return expectationOf(state, 'gateways').startsWith('yes');
}

export function formatGatewayExpectation(isExpected: boolean, wallMs: number): string {
  return `${isExpected ? 'yes' : 'no'} ${Math.floor(wallMs)}`;
}

/** Compares two values of `expected-gateways`. A gateway that serves turns a `no` into a new `yes` at once. */
export function hasForgottenGateways(earlier: string, later: string): boolean {
  return earlier !== later && (earlier.startsWith('yes') || later.startsWith('no'));
}
