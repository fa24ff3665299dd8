/**
 * A cluster directory in a temporary place whose nodes are `fake-node.js`.
 *
 * `remove` ends every process that was started on it, whatever a test left behind.
 */

import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { onTestFinished } from 'vitest';

import {
  crashNodes,
  openCluster,
  initCluster,
  type LocalCluster,
  type ClusterEnvironment,
} from '../../src/core/cluster/index.ts';
import type { InitClusterOptions } from '../../src/core/cluster/init-cluster.ts';
import { CLUSTER_FEATURES } from '../../src/features/cluster.ts';

export type Behaviour = 'fail' | 'exit' | 'full' | 'ignoreTerm' | 'silent';

export const FAKE_ENVIRONMENT: ClusterEnvironment = {
  temporaryDirectory: tmpdir(),
  serverEntry: fileURLToPath(new URL('fake-node.js', import.meta.url)),
};

export interface FakeClusterOptions {
  readonly nodeCount?: number;
  /** A path relative to the temporary directory. */
  readonly below?: string;
  readonly environment?: ClusterEnvironment;
}

/** Creates a cluster with all features, by default a new one of three nodes. */
export function initAt(directory: string, options: Partial<InitClusterOptions> = {}) {
  const defaults = { features: CLUSTER_FEATURES, nodeCount: 3, mode: 'new' } as const;
  return initCluster({ ...defaults, directory, ...options });
}

export class FakeCluster {
  readonly root: string;
  readonly directory: string;
  readonly environment: ClusterEnvironment;
  #cluster: LocalCluster | undefined;

  constructor(options: FakeClusterOptions = {}) {
    this.root = realpathSync(mkdtempSync(join(tmpdir(), 'omnikv-cluster-')));
    this.directory = join(this.root, options.below ?? '');
    this.environment = options.environment ?? FAKE_ENVIRONMENT;
    mkdirSync(this.directory, { recursive: true });
  }

  static async create(options: FakeClusterOptions = {}): Promise<FakeCluster> {
    const fake = new FakeCluster(options);
    const { nodeCount = 3 } = options;
    await initAt(fake.directory, { nodeCount, environment: fake.environment });
    return fake;
  }

  get cluster(): LocalCluster {
    this.#cluster ??= openCluster({
      features: CLUSTER_FEATURES,
      workingDirectory: this.directory,
      environment: this.environment,
    });
    return this.#cluster;
  }

  behave(behaviours: Readonly<Record<number, Behaviour>>): void {
    writeFileSync(join(this.directory, 'fake-node.json'), JSON.stringify(behaviours));
  }

  async remove(): Promise<void> {
    if (this.#cluster !== undefined) await crashNodes(this.#cluster, { pids: this.#cluster.pids });
    rmSync(this.root, { recursive: true, force: true });
  }
}

/** A cluster that is removed when the test ends. */
export async function fakeCluster(options: FakeClusterOptions = {}): Promise<FakeCluster> {
  const fake = await FakeCluster.create(options);
  onTestFinished(() => fake.remove());
  return fake;
}
