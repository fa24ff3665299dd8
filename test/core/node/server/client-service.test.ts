/**
 * Every request of a client gets exactly one answer.
 */

import { describe, expect, it } from 'vitest';

import { RequestMeter } from '../../../../src/core/node/server/request-meter.ts';
import { ClientService } from '../../../../src/core/node/server/client-service.ts';
import { SnapshotDownload } from '../../../../src/core/node/server/snapshot-download.ts';
import { VirtualTime } from '../../client/virtual-time.ts';
import type { HandOverOutcome } from '../../../../src/core/node/replica/requests/hand-over.ts';
import type { ReplySink } from '../../../../src/core/node/replica/requests/request.ts';
import type {
  AcceptedClient,
  AcceptedClientHandlers,
} from '../../../../src/core/transport/accepted-client.ts';
import type {
  ClientRequestBody,
  ReceivedRequest,
  ServerReply,
} from '../../../../src/core/store/wire/index.ts';

class FakeConnection {
  readonly sent: ServerReply[] = [];
  /** The replies that were sent without waiting for the service's `flush`. */
  readonly leavesAlone: ServerReply[] = [];
  readonly caller = { isLocal: true };
  readonly version = 17;
  flushCount = 0;
  isClosed = false;
  isClogged = false;
  areAllClogged = false;
  handlers: AcceptedClientHandlers | undefined;

  setHandlers(handlers: AcceptedClientHandlers): void {
    this.handlers = handlers;
  }

  reply(reply: ServerReply): void {
    this.queue(reply);
    this.leavesAlone.push(reply);
  }

  queue(reply: ServerReply): void {
    this.sent.push(reply);
  }

  flush(): void {
    this.flushCount += 1;
  }

  ask(id: number, body: ClientRequestBody): void {
    this.handlers?.onRequest({ id, deadlineMs: 100, body, commandBytes: undefined });
  }
}

function setUp() {
  const submitted: { sink: ReplySink; request: ReceivedRequest }[] = [];
  const handOvers: { to: number; timeoutMs: number; done: (outcome: HandOverOutcome) => void }[] =
    [];
  const reloads: string[] = [];
  const service = new ClientService({
    meter: new RequestMeter({ nowMs: () => 0 }),
    metrics: () => Promise.resolve(''),
    replica: {
      followedBallot: undefined,
      hasFailed: false,
      submit: (sink, request) => submitted.push({ sink, request }),
      handOver: (request, done) => handOvers.push({ ...request, done }),
      checkRights: () => undefined,
      grantOf: () => 'later',
    },
    members: () => ({ kind: 'members', idx: 0, leader: 0, members: [] }),
    describeStatus: () => '{"pid":1}',
    describeEvents: () => '[]',
    newDownload: () => new SnapshotDownload('/nowhere', new VirtualTime()),
    reloadFaults: () => reloads.push('reload'),
    requestDigest: () => undefined,
    reconfigure: () => undefined,
    abandon: () => undefined,
  });
  const connection = new FakeConnection();
  service.accept(connection as unknown as AcceptedClient);
  return { submitted, handOvers, reloads, service, connection };
}

describe('the client service', () => {
  it('reloads the link faults on request, and confirms it', () => {
    const { connection, reloads } = setUp();
    connection.ask(7, { kind: 'reloadFaults' });
    expect(reloads).toEqual(['reload']);
    expect(connection.sent).toEqual([{ id: 7, body: { kind: 'faultsReloaded' } }]);
  });

  it('E8: passes a hand-over request to the replica, and returns its outcome', () => {
    const { connection, handOvers } = setUp();
    connection.ask(1, { kind: 'handOver', to: 2 });
    connection.ask(2, { kind: 'handOver', to: 0 });
    expect(handOvers).toMatchObject([
      { to: 2, timeoutMs: 100 },
      { to: 0, timeoutMs: 100 },
    ]);
    expect(connection.sent).toEqual([]);
    const refusal = { code: 'OMNIKV_NOT_LEADER', message: 'node 3 leads', leader: 3 } as const;
    handOvers[0]?.done({ kind: 'handedOver', leader: 2 });
    handOvers[1]?.done({ kind: 'refused', refusal });
    expect(connection.sent).toEqual([
      { id: 1, body: { kind: 'handedOver', leader: 2 } },
      { id: 2, body: { kind: 'refused', ...refusal } },
    ]);
  });

  it('tells the replica that the connection of a watch has closed', () => {
    const { connection, submitted } = setUp();
    const selector = { key: 'k', isPrefix: false };
    connection.ask(1, { kind: 'watch', selector, since: 0, waitMs: 5_000 });
    expect(submitted[0]!.sink.isClosed).toBe(false);
    connection.handlers!.onClose();
    expect(submitted[0]!.sink.isClosed).toBe(true);
  });

  it('answers ping and status itself', () => {
    const { connection, submitted } = setUp();
    connection.ask(1, { kind: 'ping' });
    connection.ask(2, { kind: 'status' });
    expect(connection.sent).toEqual([
      { id: 1, body: { kind: 'pong' } },
      { id: 2, body: { kind: 'status', json: '{"pid":1}' } },
    ]);
    expect(connection.leavesAlone).toEqual(connection.sent);
    expect(submitted).toEqual([]);
  });

  it('passes reads and writes to the replica, and each response to its client', () => {
    const { connection, submitted, service } = setUp();
    connection.ask(7, { kind: 'get', key: 'k', consistency: 'linearizable' });
    expect(submitted).toHaveLength(1);
    submitted[0]?.sink.reply(7, { kind: 'value', found: undefined, appliedIdx: 3 });
    submitted[0]?.sink.reply(8, { kind: 'unknown', message: 'why' });
    service.flush();
    service.flush();
    expect(connection.sent.map((reply) => reply.id)).toEqual([7, 8]);
    expect(connection.leavesAlone).toEqual([]);
    // One write for all answers of a turn.
    expect(connection.flushCount).toBe(1);
  });

  it('R4: rejects a read as overloaded if the client has many unread responses', () => {
    const { connection, submitted } = setUp();
    connection.ask(7, { kind: 'get', key: 'k', consistency: 'linearizable' });
    connection.isClogged = true;
    submitted[0]?.sink.reply(7, { kind: 'value', found: undefined, appliedIdx: 3 });
    submitted[0]?.sink.reply(8, { kind: 'executed', reply: { kind: 'stale' } });
    expect(connection.sent.map(({ body }) => body)).toMatchObject([
      { kind: 'refused', code: 'OMNIKV_OVERLOADED' },
      { kind: 'executed' },
    ]);
  });

  it('R9: rejects only large responses if all clients together have too much unread', () => {
    const { connection, submitted } = setUp();
    connection.ask(7, { kind: 'get', key: 'k', consistency: 'linearizable' });
    connection.areAllClogged = true;
    const answer = (value: string) => ({ value: { kind: 'text', value } as const, version: 1 });
    const [small, large] = [answer('x'), answer('x'.repeat(100_000))];
    const item = { key: 'k', ...answer('x'.repeat(10_000)) };
    const scan = { kind: 'items', appliedIdx: 3, hasMore: false } as const;
    submitted[0]?.sink.reply(1, { kind: 'value', found: small, appliedIdx: 3 });
    submitted[0]?.sink.reply(2, { kind: 'value', found: large, appliedIdx: 3 });
    submitted[0]?.sink.reply(3, { ...scan, items: [item] });
    submitted[0]?.sink.reply(4, { ...scan, items: [item, item] });
    const kinds = connection.sent.map(({ body }) => body.kind);
    expect(kinds).toEqual(['value', 'refused', 'items', 'refused']);
  });

  it('drops answers to a client that has gone', () => {
    const { connection, submitted, service } = setUp();
    connection.ask(7, { kind: 'get', key: 'k', consistency: 'linearizable' });
    connection.isClosed = true;
    connection.handlers?.onClose();
    submitted[0]?.sink.reply(7, { kind: 'value', found: undefined, appliedIdx: 3 });
    service.flush();
    expect(connection.sent).toEqual([]);
  });
});
