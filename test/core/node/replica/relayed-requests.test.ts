/** R1: what a node relays at once is bounded in number and in bytes. */

import { describe, expect, it } from 'vitest';

import {
  MAX_RELAYED_REQUESTS,
  MAX_WAITING_REQUEST_BYTES,
} from '../../../../src/core/base/limits.ts';
import {
  RelayedRequests,
  type Relayed,
} from '../../../../src/core/node/replica/requests/relayed-requests.ts';

const MiB = 1024 * 1024;

function fields(sizeBytes: number): Omit<Relayed, 'id' | 'asked'> {
  return {
    sink: { reply: () => undefined },
    requestId: 1,
    arrivedAtMs: 0,
    deadlineAtMs: 1,
    request: {
      id: 1,
      deadlineMs: 1,
      body: { kind: 'get', key: 'k', consistency: 'linearizable' },
      commandBytes: sizeBytes === 0 ? undefined : new Uint8Array(sizeBytes),
    },
    isOwn: true,
    via: 2,
    sentAtMs: 0,
    movedAtMs: 0,
    timeoutMs: 100,
  };
}

describe('relayed requests', () => {
  it('get consecutive ids from the given start, and are found by them', () => {
    const requests = new RelayedRequests(2 ** 52);
    const first = requests.add(fields(0));
    const second = requests.add(fields(0));
    expect([first?.id, second?.id]).toEqual([2 ** 52, 2 ** 52 + 1]);
    expect(requests.find(2 ** 52 + 1)).toBe(second);
    requests.remove(second!);
    expect(requests.find(2 ** 52 + 1)).toBeUndefined();
    expect(requests.all()).toEqual([first]);
  });

  it('are bounded in number', () => {
    const requests = new RelayedRequests(1);
    for (let i = 0; i < MAX_RELAYED_REQUESTS; i++) expect(requests.add(fields(0))).toBeDefined();
    expect(requests.add(fields(0))).toBeUndefined();
    requests.remove(requests.all()[0]!);
    expect(requests.add(fields(0))).toBeDefined();
  });

  it('are bounded in bytes, and each releases its bytes exactly once', () => {
    const requests = new RelayedRequests(1);
    const fits = MAX_WAITING_REQUEST_BYTES / MiB;
    for (let i = 0; i < fits; i++) expect(requests.add(fields(MiB))).toBeDefined();
    expect(requests.add(fields(1))).toBeUndefined();
    const [first] = requests.all();
    requests.remove(first!);
    requests.remove(first!);
    expect(requests.add(fields(MiB))).toBeDefined();
    expect(requests.add(fields(1))).toBeUndefined();
  });

  it('count the keys of reads towards those bytes', () => {
    const requests = new RelayedRequests(1);
    const keys = Array<string>(1_024).fill('k'.repeat(1_024));
    const body = {
      kind: 'getMany',
      keys,
      consistency: 'linearizable',
      omitsValues: false,
    } as const;
    const read = { ...fields(0), request: { ...fields(0).request, body } };
    for (let i = 0; i < 20; i++) requests.add(read);
    expect(requests.count).toBe(MAX_WAITING_REQUEST_BYTES / MiB - 1);
    requests.remove(requests.all()[0]!);
    expect(requests.add(read)).toBeDefined();
  });
});
