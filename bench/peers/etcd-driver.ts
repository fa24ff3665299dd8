/**
 * etcd3 over gRPC, one connection to the leader. The address is its URL, or for mutual TLS a JSON
 * object with `hosts` and the paths of `certificate` and `key`.
 */

import { readFileSync } from 'node:fs';
import type { Connect } from '../system.js';
import { valueOf } from '../values.js';
import { requirePeer } from './peer-package.js';

interface EtcdClient {
  put(key: string): { value(value: Buffer): { exec(): Promise<unknown> } };
  get(key: string): { exec(): Promise<unknown> };
  close(): void;
}

interface EtcdPackage {
  readonly Etcd3: new (options: object) => EtcdClient;
}

function optionsOf(address: string): object {
  if (!address.startsWith('{')) return { hosts: address };
  const { hosts, certificate, key } = JSON.parse(address) as Record<
    'hosts' | 'certificate' | 'key',
    string
  >;
  const certChain = readFileSync(certificate);
  const credentials = { rootCertificate: certChain, certChain, privateKey: readFileSync(key) };
  // TLS does not allow an IP address as the server name.
  return { hosts, credentials, grpcOptions: { 'grpc.ssl_target_name_override': 'etcd' } };
}

export const connect: Connect = async ({ address, valueBytes }) => {
  const { Etcd3 } = requirePeer('etcd3') as EtcdPackage;
  const client = new Etcd3(optionsOf(address));
  return await Promise.resolve({
    put: (key, sequence) => client.put(key).value(valueOf(valueBytes, sequence)).exec(),
    get: (key) => client.get(key).exec(),
    close: async () => {
      client.close();
      await Promise.resolve();
    },
  });
};
