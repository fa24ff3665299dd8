/**
 * A node in the model of a rotation: the real keeper, directory and key service, on a model's disk.
 * Certificates and keys are plain names, and the world decides when each asynchronous call ends.
 */

import { AuthorityDirectory } from '../../../../src/features/hosts/certificates/authority-directory.ts';
import type { Logger } from '../../../../src/core/base/platform/ports/index.ts';
import type { AccessState } from '../../../../src/core/store/kv/model/access.ts';
import type { PublicAuthority } from '../../../../src/core/store/kv/model/authority.ts';
import type { AuthorityStep } from '../../../../src/core/store/kv/operations/authority.ts';
import { AuthorityKeeper } from '../../../../src/features/hosts/authority/authority-keeper.ts';
import { KeyService } from '../../../../src/features/hosts/authority/key-service.ts';
import type { ModelHost } from './model-host.ts';

export const CLUSTER_ID = 'c'.repeat(32);
export const LAYOUT = { authorityFile: '/tls/ca.pem', authorityKeyFile: '/tls/ca.key' };
const SILENT: Logger = { info: () => undefined, warn: () => undefined, error: () => undefined };

export function authorityNumber(number: number): PublicAuthority {
  const name = `omnikv ${number}`;
  const certificate = `-----BEGIN CERTIFICATE-----\n${name}\n-----END CERTIFICATE-----\n`;
  return { id: String(number).padStart(64, '0'), name, certificate };
}

export const keyOf = ({ id }: Pick<PublicAuthority, 'id'>): string => `key ${id}`;
export const keyIdOf = (key: string): string => key.slice('key '.length);
export const authorityOfKey = (key: string) => authorityNumber(Number(keyIdOf(key)));
export const namesIn = (pem = ''): string[] => pem.match(/^omnikv \d+$/gm) ?? [];

/** What one end of a connection presents and trusts. */
export interface End {
  readonly issuer: string | undefined;
  readonly trusted: readonly string[];
}

export interface Surroundings {
  /** The access state after each entry. */
  readonly log: readonly AccessState[];
  /** Runs `work` at some later step. A call that may fail can also be dropped, or lose its result. */
  later<Result>(work: () => Result, mayFail?: boolean): Promise<Result>;
  /** Throws if the disk fails, or after it has killed the node. */
  beforeChange(node: ModelNode): void;
  keyFrom(pid: number, caller: ModelNode, id: string): string | undefined;
  propose(step: AuthorityStep): void;
}

interface Process {
  readonly keeper: AuthorityKeeper;
  readonly directory: AuthorityDirectory;
  readonly keys: KeyService;
  credentials: End;
}

export class ModelNode {
  readonly pid: number;
  readonly host: ModelHost;
  readonly world: Surroundings;
  /** The index of the last entry that the node has applied. */
  appliedIdx = 0;
  process: Process | undefined;
  readonly nodeFile: string;

  constructor(pid: number, host: ModelHost, world: Surroundings) {
    this.pid = pid;
    this.host = host;
    this.world = world;
    this.nodeFile = `/node${pid}/node.pem`;
  }

  get state(): AccessState {
    return this.world.log[this.appliedIdx]!;
  }

  get stored(): End {
    const { host, nodeFile } = this;
    return { issuer: host.read(nodeFile), trusted: namesIn(host.read(LAYOUT.authorityFile)) };
  }

  start(): void {
    const { pid, nodeFile, world } = this;
    const requireAlive = (): void => {
      if (this.process?.directory !== directory) throw new Error('the process is dead');
    };
    const fileSystem = this.host.fileSystem(() => {
      requireAlive();
      world.beforeChange(this);
    });
    const names = { keyIdOf, isOwnAuthority: () => true };
    const place = { layout: LAYOUT, clusterId: CLUSTER_ID, fileSystem };
    const directory: AuthorityDirectory = new AuthorityDirectory({ ...place, ...names });
    const state = () => this.state;
    const keeper = new AuthorityKeeper({
      pid,
      directory,
      nodeFile,
      fileSystem,
      signer: {
        keyIdOf,
        issuerOf: (file) => file,
        reissue: ({ privateKey }) => world.later(() => authorityOfKey(privateKey).name, true),
      },
      state,
      locked: (work) => world.later(work),
      fetchKey: (from, id) => world.later(() => world.keyFrom(from, this, id), true),
      activate: () => {
        requireAlive();
        this.process!.credentials = this.stored;
      },
      whyGatewayLags: () => undefined,
      propose: (step) => world.later(() => world.propose(step), true),
      scheduler: {
        defer: (task) => void world.later(task),
        after: (_delayMs, task) => {
          let isCancelled = false;
          void world.later(() => (isCancelled ? undefined : task()));
          return { cancel: () => void (isCancelled = true) };
        },
      },
      logger: SILENT,
    });
    const configuration = () => undefined;
    const keys = new KeyService({ clusterId: CLUSTER_ID, state, configuration, directory });
    this.process = { keeper, directory, keys, credentials: this.stored };
    keeper.start();
  }

  kill(): void {
    this.process?.keeper.stop();
    this.process = undefined;
  }

  applyUpTo(idx: number): void {
    this.appliedIdx = idx;
    this.process?.keeper.poll();
  }
}
