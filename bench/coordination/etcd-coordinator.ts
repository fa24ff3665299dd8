/**
 * etcd over gRPC, connected to the leader. Locks use the server's lock service, which queues its
 * waiters. The lock class of the etcd3 package only polls, so the service is called directly.
 */

import { promisify } from 'node:util';

import { requirePeer } from '../peers/peer-package.js';
import { GUARD_KEY, type Coordinator } from './coordinator.js';

interface Watcher {
  on(event: 'put', listener: (pair: { readonly value: Buffer }) => void): void;
  cancel(): Promise<void>;
}

interface EtcdClient {
  readonly kv: Record<'put' | 'txn', (request: object) => Promise<unknown>>;
  readonly leaseClient: { leaseGrant(request: object): Promise<{ readonly ID: string }> };
  watch(): { prefix(prefix: string): { create(): Promise<Watcher> } };
  close(): void;
}

interface MessageType {
  fromObject(fields: object): object;
  encode(message: object): { finish(): Uint8Array };
  decode(bytes: Buffer): object;
}

interface GrpcClient {
  makeUnaryRequest(
    path: string,
    serialize: (request: object) => Buffer,
    deserialize: (bytes: Buffer) => object,
    request: object,
    callback: (error: Error | null, response: object) => void,
  ): void;
  close(): void;
}

interface Grpc {
  readonly Client: new (address: string, credentials: unknown) => GrpcClient;
  readonly credentials: { createInsecure(): unknown };
}

interface Protobuf {
  parse(source: string): { readonly root: { lookupType(name: string): MessageType } };
}

const LOCK_MESSAGES = `syntax = "proto3";
  message LockRequest { bytes name = 1; int64 lease = 2; }
  message LockResponse { bytes key = 2; }
  message UnlockRequest { bytes key = 1; }
  message UnlockResponse {}`;
const LEASE_SECONDS = 600;

export function etcdCoordinator(address: string): Coordinator {
  const { Etcd3 } = requirePeer('etcd3') as { Etcd3: new (options: object) => EtcdClient };
  const client = new Etcd3({ hosts: address });
  const grpc = requirePeer('@grpc/grpc-js') as Grpc;
  const lockService = new grpc.Client(new URL(address).host, grpc.credentials.createInsecure());
  const [lock, unlock] = [methodOf(lockService, 'Lock'), methodOf(lockService, 'Unlock')];
  const watchers: Watcher[] = [];
  const pairOf = (key: string, value: number) => {
    return { key: Buffer.from(key), value: Buffer.from(String(value).padStart(8, '0')) };
  };
  const guard = {
    key: Buffer.from(GUARD_KEY),
    target: 'Create',
    result: 'Equal',
    create_revision: 0,
  };
  return {
    put: (key, value) => client.kv.put(pairOf(key, value)),
    writeTwo: (first, second, value) => {
      const success = [first, second].map((key) => ({ request_put: pairOf(key, value) }));
      return client.kv.txn({ compare: [guard], success });
    },
    contender: async (name) => {
      const lease = (await client.leaseClient.leaseGrant({ TTL: LEASE_SECONDS })).ID;
      return async () => void (await unlock(await lock({ name: Buffer.from(name), lease })));
    },
    watch: async (prefix, onValue) => {
      const watcher = await client.watch().prefix(prefix).create();
      watcher.on('put', ({ value }) => onValue(Number(value.toString())));
      watchers.push(watcher);
    },
    close: async () => {
      await Promise.all(watchers.map((watcher) => watcher.cancel()));
      lockService.close();
      client.close();
    },
  };
}

function methodOf(service: GrpcClient, name: string): (request: object) => Promise<object> {
  const { root } = (requirePeer('protobufjs') as Protobuf).parse(LOCK_MESSAGES);
  const [input, output] = [root.lookupType(`${name}Request`), root.lookupType(`${name}Response`)];
  const serialize = (fields: object) =>
    Buffer.from(input.encode(input.fromObject(fields)).finish());
  const call = promisify(service.makeUnaryRequest.bind(service));
  return (request) =>
    call(`/v3lockpb.Lock/${name}`, serialize, (bytes) => output.decode(bytes), request);
}
