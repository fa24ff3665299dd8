/**
 * What each role and prefix allows, through the real client service and replicas. The expectations are
 * written here independently of the tables in the source, and a new kind must be added to them.
 */

import type { TLSSocket } from 'node:tls';
import { beforeAll, describe, expect, it } from 'vitest';

import { identityUri, type Caller } from '../../../../src/core/base/identity.ts';
import { formatSerialNumber } from '../../../../src/features/hosts/tls/certificate-fields.ts';
import { authenticate } from '../../../../src/features/hosts/tls/tls-context.ts';
import { limitedTo, type ClientOffer } from '../../../../src/core/store/kv/model/access.ts';
import { decodeChanges } from '../../../../src/core/store/kv/model/change.ts';
import { ROLES, type Role } from '../../../../src/core/store/kv/model/rights.ts';
import type { AccessChange } from '../../../../src/core/store/kv/operations/access.ts';
import { DECLARATIONS, type Operation } from '../../../../src/core/store/kv/operations/index.ts';
import { ClientService } from '../../../../src/core/node/server/client-service.ts';
import { SnapshotDownload } from '../../../../src/core/node/server/snapshot-download.ts';
import { VirtualTime } from '../../../core/client/virtual-time.ts';
import { RequestMeter } from '../../../../src/core/node/server/request-meter.ts';
import type {
  AcceptedClient,
  AcceptedClientHandlers,
} from '../../../../src/core/transport/accepted-client.ts';
import type {
  ClientRequestBody,
  ServerReply,
} from '../../../../src/core/store/wire/client-messages.ts';
import { PROTOCOL_VERSIONS } from '../../../../src/core/store/wire/handshake-codec.ts';
import { REQUESTS, type RequestKind } from '../../../../src/core/store/wire/requests.ts';
import { put, ReplicaWorld, type ReplicaNode } from '../../../support/replica-world.ts';
import {
  checkOldCertificate,
  KEPT,
  OLD_CERTIFICATE_ROWS,
  OLD_ID,
  OWN_ID,
} from '../authority/old-certificates.ts';

const ONE = { kind: 'u64', value: 1n } as const;
const NOT_ALLOWED = { kind: 'refused', code: 'OMNIKV_NOT_ALLOWED' };
const consistency = 'linearizable';

class Cluster {
  readonly world = new ReplicaWorld(3);
  readonly leader = this.world.elect();
  #count = 0;

  /** Executes an operation with full rights. */
  run(operation: Operation) {
    const id = this.leader.write(operation);
    this.world.until(() => this.leader.replies.has(id));
    const body = this.leader.replies.get(id)!;
    if (body.kind !== 'executed' || body.reply.kind !== 'executed') throw new Error(body.kind);
    return body.reply.reply;
  }

  change(change: AccessChange) {
    return this.run({ kind: 'access', change });
  }

  grant(role: Role, prefix = '', ...more: string[]): Caller {
    const id = String(++this.#count).padStart(16, '0');
    const offer: ClientOffer = {
      role,
      name: `client${this.#count}`,
      ...limitedTo([prefix, ...more]),
    };
    this.change({ kind: 'invite', id, offer, nowMs: 0, expiresAtMs: 1 });
    const serial = this.leader.stateMachine.appliedIdx;
    const keyHash = '0'.repeat(64);
    this.change({ kind: 'redeem', id, keyHash, nowMs: 0, address: undefined, abovePid: 0 });
    return { clusterId: '', role, name: offer.name, serial, isLocal: false };
  }

  /** Returns the ticket. */
  lock(name: string): number {
    const reply = this.run(acquire(name));
    if (reply.kind !== 'held') throw new Error(reply.kind);
    return reply.ticket;
  }

  oneShot(operation: Operation, seed = ++this.#count): ClientRequestBody {
    const nonce = new Uint8Array(new Float64Array([0, seed]).buffer);
    return { kind: 'execute', command: { kind: 'oneShot', nonce, floorIdx: 0, operation } };
  }

  ask(caller: Caller, body: ClientRequestBody, node: ReplicaNode = this.leader) {
    const replies: ServerReply[] = [];
    let handlers: AcceptedClientHandlers | undefined;
    const connection = {
      caller,
      version: PROTOCOL_VERSIONS.highest,
      setHandlers: (given: AcceptedClientHandlers) => (handlers = given),
      reply: (reply: ServerReply) => replies.push(reply),
      queue: (reply: ServerReply) => replies.push(reply),
    };
    serviceOf(node).accept(connection as unknown as AcceptedClient);
    handlers!.onRequest({
      id: 1,
      deadlineMs: 500,
      body,
      isRelayable: true,
      commandBytes: undefined,
    });
    // The client service answers these kinds asynchronously, unless it rejects them.
    const isAsynchronous = [
      'invite',
      'metrics',
      'snapshotBytes',
      'rotateAuthority',
      'renewalStatus',
    ].includes(body.kind);
    if (!isAsynchronous) this.world.until(() => replies.length > 0);
    return replies[0]?.body;
  }

  isAllowed(caller: Caller, body: ClientRequestBody): boolean {
    const answer = this.ask(caller, body);
    return answer?.kind !== 'refused' || answer.code !== 'OMNIKV_NOT_ALLOWED';
  }
}

function serviceOf({ replica }: ReplicaNode): ClientService {
  return new ClientService({
    replica,
    meter: new RequestMeter({ nowMs: () => 0 }),
    metrics: () => Promise.resolve(''),
    members: () => ({ kind: 'members', idx: 0, leader: 0, members: [] }),
    describeStatus: () => '{}',
    describeEvents: () => '[]',
    newDownload: () => new SnapshotDownload('/nowhere', new VirtualTime()),
    reloadFaults: () => undefined,
    requestDigest: () => undefined,
    reconfigure: () => undefined,
    abandon: () => undefined,
    handlers: {
      invite: () => ({ kind: 'invited', invitation: '', expiresAtMs: 0 }),
      agreeToRescue: () => undefined,
    },
  });
}

function acquire(name: string): Operation {
  return { kind: 'acquire', name, limit: 10_000, ttlMs: 3_600_000, label: '', waits: false };
}

function scan(prefix: string, bounds: { from?: string; to?: string; isReverse?: boolean } = {}) {
  const { from, to, isReverse = false } = bounds;
  const range = { prefix, from, to, isReverse, limit: 100, isKeysOnly: false };
  return { kind: 'scan', range, consistency } as const;
}

function transaction(parts: Partial<Extract<Operation, { kind: 'transaction' }>>): Operation {
  return { kind: 'transaction', checks: [], statements: [], onError: 'continue', ...parts };
}

/** A key or lock, and a ticket of that lock. */
interface Target {
  readonly name: string;
  readonly ticket: number;
}

/** The least role, whether a prefix restricts the kind, and the ways in which it names a target. */
type Row<Item> = readonly [Role, 'data' | 'no data', (target: Target) => readonly Item[]];

const REQUEST_ROWS: Record<RequestKind, Row<ClientRequestBody>> = {
  execute: [
    'writer',
    'no data',
    () => [{ kind: 'execute', command: { kind: 'register', nonce: new Uint8Array(16) } }],
  ],
  get: [
    'reader',
    'data',
    ({ name }) => [
      { kind: 'get', key: name, consistency },
      { kind: 'get', key: name, consistency: 'local' },
    ],
  ],
  getMany: [
    'reader',
    'data',
    ({ name }) => [{ kind: 'getMany', keys: ['shop/a', name], consistency, omitsValues: true }],
  ],
  scan: ['reader', 'data', ({ name }) => [scan(name)]],
  locks: ['reader', 'data', ({ name }) => [{ kind: 'locks', prefix: name, consistency }]],
  rows: ['reader', 'data', ({ name }) => [{ kind: 'rows', fromRow: 0, limit: 10, prefix: name }]],
  watch: [
    'reader',
    'data',
    ({ name }) =>
      [true, false].map((isPrefix) => ({
        kind: 'watch',
        selector: { key: name, isPrefix },
        since: 0,
        waitMs: 0,
      })),
  ],
  ticket: ['reader', 'data', ({ ticket }) => [{ kind: 'ticket', ticket, waitMs: 0 }]],
  // The leader checks the keys of Redis commands while it executes them.
  redisRead: ['reader', 'no data', () => [{ kind: 'redisRead', batch: new Uint8Array(0) }]],
  redisMore: ['reader', 'no data', () => [{ kind: 'redisMore', id: 1 }]],
  redisUpload: [
    'reader',
    'no data',
    () => [{ kind: 'redisUpload', id: 1, totalBytes: 0, offset: 0, bytes: new Uint8Array(0) }],
  ],
  redisMessages: [
    'reader',
    'no data',
    () => [{ kind: 'redisMessages', index: 0, number: 0, offset: 0 }],
  ],
  redisEvents: [
    'reader',
    'no data',
    () => [{ kind: 'redisEvents', since: 0, waitMs: 0, wantsKeys: true, wantsMessages: true }],
  ],
  status: ['reader', 'no data', () => [{ kind: 'status' }]],
  metrics: ['reader', 'no data', () => [{ kind: 'metrics' }]],
  logTime: ['reader', 'no data', () => [{ kind: 'logTime' }]],
  confirmLeader: ['reader', 'no data', () => [{ kind: 'confirmLeader' }]],
  followedBallot: ['reader', 'no data', () => [{ kind: 'followedBallot' }]],
  ping: ['reader', 'no data', () => [{ kind: 'ping' }]],
  members: ['reader', 'no data', () => [{ kind: 'members' }]],
  handOver: ['admin', 'no data', () => [{ kind: 'handOver', to: 99 }]],
  reloadFaults: ['admin', 'no data', () => [{ kind: 'reloadFaults' }]],
  snapshot: ['admin', 'data', () => [{ kind: 'snapshot' }]],
  snapshotBytes: ['admin', 'data', () => [{ kind: 'snapshotBytes', snapshotIdx: 1, position: 0 }]],
  decidedLog: ['admin', 'data', () => [{ kind: 'decidedLog', fromIdx: 0 }]],
  logPage: ['admin', 'data', () => [{ kind: 'logPage', fromIdx: 0, toIdx: 1 }]],
  namedArchiveReport: [
    'admin',
    'data',
    () => [
      {
        kind: 'namedArchiveReport',
        name: { id: 'a', location: { path: '/a', host: 'b', isEncrypted: false }, histories: [] },
        report: { keepFromIdx: 0, ageMs: 0, windowStartMs: 0, gapCount: 0, error: undefined },
      },
    ],
  ],
  archiveDisk: ['admin', 'data', () => [{ kind: 'archiveDisk', id: 'a', isShared: true }]],
  outdatedPlaces: ['admin', 'data', () => [{ kind: 'outdatedPlaces', id: 'a', places: ['/a'] }]],
  dropArchive: ['admin', 'data', () => [{ kind: 'dropArchive', id: 'a' }]],
  gatewayReport: [
    'reader',
    'no data',
    () => [{ kind: 'gatewayReport', notice: { host: 'app', place: '1', report: undefined } }],
  ],
  agreeToRescue: [
    'admin',
    'data',
    () => [{ kind: 'agreeToRescue', by: 1, takesOver: false, isCheck: true }],
  ],
  abandon: ['admin', 'data', () => [{ kind: 'abandon', ends: 1, survivors: [1], isCheck: true }]],
  finishUpgrade: ['admin', 'data', () => [{ kind: 'finishUpgrade', level: 7 }]],
  gatewayAssertions: [
    'reader',
    'no data',
    () => [{ kind: 'gatewayAssertions', notice: { host: 'app', place: '1', failureCount: 1 } }],
  ],
  gatewayConnections: [
    'reader',
    'no data',
    () => [{ kind: 'gatewayConnections', notice: { gateway: 'app/1', clients: [] } }],
  ],
  archiveAssertion: ['admin', 'data', () => [{ kind: 'archiveAssertion' }]],
  forgetArchive: ['admin', 'data', () => [{ kind: 'forgetArchive' }]],
  keptFlushes: ['admin', 'data', () => [{ kind: 'keptFlushes' }]],
  forgetFlushes: ['admin', 'data', () => [{ kind: 'forgetFlushes', beforeIdx: 0 }]],
  backupStored: ['admin', 'data', () => [{ kind: 'backupStored', backup: 'file' }]],
  events: ['reader', 'no data', () => [{ kind: 'events' }]],
  digest: ['admin', 'data', () => [{ kind: 'digest', atIdx: 0 }]],
  reconfigure: [
    'admin',
    'no data',
    () => [{ kind: 'reconfigure', ends: 0, members: [1], flexibleQuorum: undefined }],
  ],
  users: ['admin', 'no data', () => [{ kind: 'users' }]],
  authorityState: ['admin', 'no data', () => [{ kind: 'authorityState' }]],
  rotateAuthority: ['admin', 'no data', () => [{ kind: 'rotateAuthority', phaseIdx: 0 }]],
  renewalStatus: ['reader', 'no data', () => [{ kind: 'renewalStatus' }]],
  accessState: ['admin', 'no data', () => [{ kind: 'accessState' }]],
  invite: [
    'admin',
    'no data',
    () => [
      {
        kind: 'invite',
        id: '0'.repeat(16),
        offer: { role: 'node', replaces: undefined },
        validForMs: 1,
      },
    ],
  ],
};

const OPERATION_ROWS: Record<Operation['kind'], Row<Operation>> = {
  put: ['writer', 'data', ({ name }) => [put(name, 1n)]],
  delete: ['writer', 'data', ({ name }) => [{ kind: 'delete', keys: ['shop/a', name] }]],
  increment: ['writer', 'data', ({ name }) => [{ kind: 'increment', key: name, by: 1n }]],
  decrement: ['writer', 'data', ({ name }) => [{ kind: 'decrement', key: name, by: 1n }]],
  compareAndSet: [
    'writer',
    'data',
    ({ name }) => [{ kind: 'compareAndSet', key: name, expected: ONE, replacement: ONE }],
  ],
  touch: [
    'writer',
    'data',
    ({ name }) => [{ kind: 'touch', key: name, ttlMs: undefined, condition: undefined }],
  ],
  transaction: [
    'writer',
    'data',
    ({ name, ticket }) => [
      transaction({ checks: [{ kind: 'key', key: name, condition: { kind: 'absent' } }] }),
      transaction({ checks: [{ kind: 'held', ticket }] }),
      transaction({
        statements: [
          { kind: 'read', key: 'shop/a' },
          { kind: 'read', key: name },
        ],
      }),
      transaction({ statements: [{ kind: 'delete', keys: [name] }] }),
      transaction({ statements: [{ kind: 'copy', from: name, key: 'shop/a' }] }),
      transaction({ statements: [{ kind: 'copy', from: 'shop/a', key: name }] }),
      transaction({ statements: [{ kind: 'add', key: name, by: 1n, skips: 0 }] }),
      transaction({ statements: [{ kind: 'prolong', key: name, byMs: 1 }] }),
      transaction({
        statements: [
          { kind: 'guard', key: name, test: { kind: 'present' }, isNegated: false, skips: 0 },
        ],
      }),
    ],
  ],
  acquire: ['writer', 'data', ({ name }) => [acquire(name)]],
  renew: ['writer', 'data', ({ ticket }) => [{ kind: 'renew', tickets: [0, ticket] }]],
  release: ['writer', 'data', ({ ticket }) => [{ kind: 'release', tickets: [0, ticket] }]],
  redis: ['writer', 'no data', () => [{ kind: 'redis', batch: new Uint8Array(0) }]],
  setQuota: ['admin', 'no data', () => [{ kind: 'setQuota', quotaBytes: undefined }]],
  apply: ['admin', 'data', () => [{ kind: 'apply', command: '' }]],
  enroll: ['admin', 'no data', () => [{ kind: 'enroll', pid: 9, dirId: '', address: '' }]],
  access: [
    'admin',
    'no data',
    () => [{ kind: 'access', change: { kind: 'revoke', name: 'none' } }],
  ],
};

describe('the table of rights', () => {
  const cluster = new Cluster();
  const rows: (readonly [string, ...Row<ClientRequestBody>])[] = [
    ...Object.entries(REQUEST_ROWS).map(([kind, row]) => [kind, ...row] as const),
    ...Object.entries(OPERATION_ROWS).map(([kind, [role, scope, make]]) => {
      const bodies = (target: Target) => make(target).map((each) => cluster.oneShot(each));
      return [kind, role, scope, bodies] as const;
    }),
  ];
  const targetOf = (name: string): Target => ({ name, ticket: cluster.lock(name) });

  it('is tested for every kind of request and operation', () => {
    expect(Object.keys(REQUEST_ROWS).sort()).toEqual(Object.keys(REQUESTS).sort());
    expect(Object.keys(OPERATION_ROWS).sort()).toEqual(Object.keys(DECLARATIONS).sort());
  });

  it.each(rows)(
    'allows %s from the role %s on, and to the hosts of nodes',
    (_kind, least, _scope, make) => {
      const hosts: Caller[] = [
        { clusterId: '', role: 'admin', name: 'local', serial: 0, isLocal: true },
        { clusterId: '', role: 'node', pid: 2, serial: 0, isLocal: false },
      ];
      const callers = [...ROLES.map((role) => cluster.grant(role)), ...hosts];
      const expected = { reader: 0, writer: 1, admin: 2 }[least];
      for (const [rank, caller] of callers.entries()) {
        for (const body of make(targetOf('any'))) {
          expect(cluster.isAllowed(caller, body), caller.role).toBe(rank >= expected);
        }
      }
    },
  );

  it.each(rows.filter(([, role]) => role !== 'admin'))(
    'confines %s to the prefix',
    (_kind, _role, scope, make) => {
      const caller = cluster.grant('writer', 'shop/');
      for (const name of ['shop/', 'shop/b', 'shop', 'shop0', 'bank/shop/']) {
        const target = targetOf(name);
        const before = cluster.leader.omniPaxos.getAcceptedIdx();
        const isInside = scope === 'no data' || name.startsWith('shop/');
        for (const body of make(target))
          expect(cluster.isAllowed(caller, body), name).toBe(isInside);
        if (!isInside) expect(cluster.leader.omniPaxos.getAcceptedIdx()).toBe(before);
      }
    },
  );

  it.each(rows.filter(([, role]) => role !== 'admin'))(
    'confines %s to several prefixes',
    (_kind, _role, scope, make) => {
      const caller = cluster.grant('writer', 'cart/', 'shop/', 'café/');
      const inside = ['cart/', 'shop/b', 'café/b'];
      for (const name of [...inside, 'ca', 'cash/', 'cart', 'bank/cart/']) {
        const isInside = scope === 'no data' || inside.includes(name);
        for (const body of make(targetOf(name)))
          expect(cluster.isAllowed(caller, body), name).toBe(isInside);
      }
    },
  );
});

describe('a certificate from before a restore', () => {
  it.each(OLD_CERTIFICATE_ROWS.map((row) => [row[0], row] as const))(
    'is renewed only for a kept credential: %s',
    (_title, row) => checkOldCertificate(row),
  );

  it.each(ROLES)('opens no connection for requests with the role %s', (role) => {
    const socketOf = (clusterId: string) => {
      const subjectaltname = `URI:${identityUri({ ...KEPT, clusterId, role })}`;
      const certificate = {
        subjectaltname,
        serialNumber: formatSerialNumber(KEPT.serial, 'ab'.repeat(6)),
      };
      return { authorized: true, getPeerCertificate: () => certificate } as unknown as TLSSocket;
    };
    expect(authenticate(socketOf(OWN_ID), OWN_ID)).toMatchObject({ role });
    expect(authenticate(socketOf(OLD_ID), OWN_ID)).toMatchObject({ problem: 'otherCluster' });
  });
});

describe('a credential with a prefix', () => {
  const cluster = new Cluster();
  let shop: Caller;
  let bank: Caller;

  beforeAll(() => {
    [shop, bank] = [cluster.grant('writer', 'shop/'), cluster.grant('writer', 'bank/')];
    const keys = ['bank/pin', 'shop/a', 'zoo'];
    cluster.run(
      transaction({ statements: keys.map((key) => ({ kind: 'increment', key, by: 7n })) }),
    );
  });

  it('sees only its keys in a scan with wider bounds, and in a watch of a shared transaction', () => {
    for (const isReverse of [false, true]) {
      const answer = cluster.ask(shop, scan('shop/', { from: 'a', to: 'zzz', isReverse }));
      expect(answer).toMatchObject({ items: [{ key: 'shop/a' }] });
    }
    expect(cluster.ask(shop, scan('', { from: 'shop/', to: 'shop0' }))).toMatchObject(NOT_ALLOWED);
    const selector = { key: 'shop/', isPrefix: true };
    const answer = cluster.ask(shop, { kind: 'watch', selector, since: 0, waitMs: 0 });
    const changes = answer?.kind === 'changes' && decodeChanges(answer.changes);
    expect(changes).toMatchObject({ value: [{ key: 'shop/a' }] });
  });

  it("cannot fetch another client's stored reply with its request id, but gets its own again", () => {
    const read = transaction({ statements: [{ kind: 'read', key: 'bank/pin' }] });
    const host: Caller = { clusterId: '', role: 'admin', name: 'local', serial: 0, isLocal: true };
    for (const [seed, owner] of [
      [-1, bank],
      [-2, host],
    ] as const) {
      cluster.ask(owner, cluster.oneShot(read, seed));
      const own = cluster.oneShot({ kind: 'increment', key: `shop/${seed}`, by: 1n }, seed);
      for (let attempt = 0; attempt < 2; attempt++) {
        expect(cluster.ask(shop, own)).toMatchObject({
          reply: { reply: { kind: 'number', value: 1n } },
        });
      }
    }
  });

  it("cannot use another client's session, nor register into it", () => {
    const register = (caller: Caller): number => {
      const command = { kind: 'register', nonce: new Uint8Array(16).fill(5) } as const;
      const answer = cluster.ask(caller, { kind: 'execute', command });
      return answer?.kind === 'executed' && answer.reply.kind === 'registered'
        ? answer.reply.sessionId
        : -1;
    };
    const send = (caller: Caller, sessionId: number, key: string) => {
      const command = { kind: 'request', sessionId, sequence: 1, operation: put(key, 1n) } as const;
      return cluster.ask(caller, { kind: 'execute', command });
    };
    const [theirs, own] = [register(bank), register(shop)];
    expect(register(shop)).toBe(own);
    expect(send(shop, theirs, 'shop/b')).toMatchObject(NOT_ALLOWED);
    expect(send(bank, theirs, 'bank/b')).toMatchObject({ reply: { reply: { kind: 'stored' } } });
    expect(send(shop, theirs, 'shop/b')).toMatchObject(NOT_ALLOWED);
    expect(send(shop, own, 'shop/b')).toMatchObject({ reply: { reply: { kind: 'stored' } } });
    expect(send(shop, 0, 'shop/b')).toMatchObject({ reply: { kind: 'sessionExpired' } });
  });

  it('cannot name a session or a ticket that an entry still has to create', () => {
    const next = cluster.leader.stateMachine.appliedIdx;
    const command = {
      kind: 'request',
      sessionId: next,
      sequence: 1,
      operation: put('shop/c', 1n),
    } as const;
    const bodies = [
      { kind: 'execute', command } as const,
      cluster.oneShot({ kind: 'release', tickets: [next] }),
    ];
    for (const body of bodies)
      expect(cluster.ask(shop, body)).toMatchObject({ code: 'OMNIKV_OVERLOADED' });
  });
});

describe('a revoked credential', () => {
  const get = { kind: 'get', key: 'shop/a', consistency } as const;

  function revoke(cluster: Cluster, caller: Caller): void {
    if (caller.role !== 'node') cluster.change({ kind: 'revoke', name: caller.name });
  }

  it('is rejected by the leader if a node that has not applied the revocation relays it', () => {
    const cluster = new Cluster();
    const { world, leader } = cluster;
    const [relay] = world.followers(leader);
    const caller = cluster.grant('writer', 'shop/');
    world.ticks(40);
    expect(cluster.ask(caller, get, relay)?.kind).toBe('value');
    relay!.replica.handleIncoming = () => undefined;
    revoke(cluster, caller);
    expect(relay!.replica.grantOf(caller.serial)).toMatchObject({ role: 'writer' });
    expect(cluster.ask(caller, get, relay)).toMatchObject(NOT_ALLOWED);
    cluster.ask(caller, cluster.oneShot(put('shop/a', 1n)), relay);
    expect(leader.stateMachine.store.keyCount).toBe(0);
  });

  it('is not accepted by a node that is replaying its log', () => {
    const cluster = new Cluster();
    const { world, leader } = cluster;
    const { pid } = world.followers(leader)[0]!;
    const caller = cluster.grant('reader');
    revoke(cluster, caller);
    cluster.run(put('later', 1n));
    world.ticks(40);
    world.crash(pid);
    world.restart(pid);
    const { stateMachine, replica } = world.node(pid);
    const seen = new Set<unknown>();
    const apply = stateMachine.apply.bind(stateMachine);
    stateMachine.apply = (index, command) => {
      seen.add(replica.grantOf(caller.serial));
      return apply(index, command);
    };
    world.ticks(40);
    expect([...seen.add(replica.grantOf(caller.serial))]).toEqual(['later', 'revoked']);
  });
});
