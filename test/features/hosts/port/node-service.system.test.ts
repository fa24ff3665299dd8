/** Only nodes of one authority can use the service by which a replaced cluster learns of its successor. */

import { beforeAll, expect, it, onTestFinished } from 'vitest';

import { tcpEndpoint } from '../../../../src/core/base/endpoint.ts';
import type { Credentials } from '../../../../src/core/transport/credentials.ts';
import type { Identity } from '../../../../src/core/base/identity.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import { nodeClock } from '../../../../src/core/base/platform/node/node-clock.ts';
import { nodeScheduler as scheduler } from '../../../../src/core/base/platform/node/node-scheduler.ts';
import {
  offerByCertificate,
  PORT_SERVICES,
} from '../../../../src/features/hosts/port-services/index.ts';
import { callNode } from '../../../../src/features/hosts/port/node-service.ts';
import { TlsListener } from '../../../../src/features/hosts/port/tls-listener.ts';
import { issueAll, trusting } from '../tls/tls-fixtures.ts';

const node = (digit: string): Identity => ({
  clusterId: digit.repeat(32),
  role: 'node',
  pid: 1,
  serial: 0,
});
const admin: Identity = { clusterId: 'a'.repeat(32), role: 'admin', name: 'ada', serial: 0 };
let keys: Record<'old' | 'successor' | 'admin' | 'stranger', Credentials>;

beforeAll(async () => {
  keys = {
    ...(await issueAll({ old: node('a'), successor: node('b'), admin })),
    ...(await issueAll({ stranger: node('b') })),
  };
});

/** The service responds with the first digit of the caller's cluster id. */
async function call(from: Credentials, to: Credentials, hasService = true) {
  const row = PORT_SERVICES.succession;
  const service = offerByCertificate(
    row,
    { handle: (_report, { identity }) => ({ address: `${identity.clusterId[0]}:1`, ageMs: 0 }) },
    undefined,
  );
  const listener = new TlsListener({
    endpoint: tcpEndpoint('127.0.0.1', 0),
    node: {
      credentials: to,
      onAuthenticated: (socket) => socket.destroy(),
      callServices: hasService ? [service] : [],
    },
    pskServices: [],
    handshakeLimit: 8,
    clock: nodeClock,
    scheduler,
    logger: silentLogger,
  });
  onTestFinished(() => listener.close());
  const endpoint = await listener.listen();
  const requestFor = () => new Uint8Array(0);
  const answer = await callNode({
    endpoint,
    credentials: from,
    protocol: row.name,
    requestFor,
    scheduler,
    timeoutMs: 30_000,
  });
  return answer && [answer.node.clusterId[0], row.response.decode(answer.response)?.address[0]];
}

it('tells two nodes of different clusters who the other one is', async () => {
  expect(await call(keys.old, keys.successor)).toEqual(['b', 'a']);
});

it('gives no answer from or to a node of another authority, even one that trusts ours', async () => {
  const stranger = trusting(keys.stranger, keys.old);
  expect(await call(keys.old, stranger)).toBeUndefined();
  expect(await call(stranger, keys.old)).toBeUndefined();
});

it("gives no answer from or to a client's certificate", async () => {
  expect(await call(keys.old, keys.admin)).toBeUndefined();
  expect(await call(keys.admin, keys.successor)).toBeUndefined();
});

it('gives no answer from a node without the service, as an older release is', async () => {
  expect(await call(keys.old, keys.successor, false)).toBeUndefined();
});
