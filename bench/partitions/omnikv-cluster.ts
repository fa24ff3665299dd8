/**
 * An omnikv cluster with default timings, started through the command line. The benchmark writes
 * `run/links.json` itself instead of running `omnikv cut`, so that all links of a scenario are cut
 * at once.
 */

import { execFile } from 'node:child_process';
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { startRecording } from '../../src/lab/checker/recording.ts';
import { nodeStatus, openHandle, type Client } from '../../src/core/client/index.ts';
import { Handle } from '../omnikv/handle.ts';
import { BIN, nodesOf, omnikv } from '../omnikv/omnikv-system.ts';
import {
  CALL_DEADLINE_MS,
  VIEW_DEADLINE_MS,
  type Cluster,
  type NodeView,
  type PartitionedSystem,
} from './cluster.ts';
import { linksFileOf, roundOf } from './links-file.ts';
import type { LinkTrouble } from './scenario.ts';
import { SharedHistory } from './shared-history.ts';

/** The maximum number of writes in flight at one node, including the probe's. */
const MAX_SESSIONS = 256;
const CHECK_DEADLINE = '2m';

export const partitionedOmnikv: PartitionedSystem = {
  name: 'omnikv',
  electionTimeoutMs: 300,
  hasLossAndDelay: true,
  missing: async () => await Promise.resolve(undefined),
  start: async ({ directory, nodeCount, historyPath }) => {
    const running = await omnikv.start({ directory, nodeCount });
    const address = await nodesOf(directory, nodeCount);
    const admin = openHandle({ ...address, deadlineMs: VIEW_DEADLINE_MS });
    const history = new SharedHistory(historyPath, nodeCount);
    const nodes = [...address.nodes.keys()];
    const cluster: Cluster = {
      nodes,
      connect: async (node) => {
        const one = openHandle({
          clusterId: address.clusterId,
          nodes: new Map([[node, address.nodes.get(node)!]]),
          deadlineMs: CALL_DEADLINE_MS,
          maxSessions: MAX_SESSIONS,
        });
        const { sender } = startRecording(history.recording(node - 1))(one);
        return await Promise.resolve(new Handle(sender));
      },
      view: (node) => viewOf(admin, node),
      set: async (troubles) => {
        await writeLinks(directory, troubles);
        await Promise.all(nodes.map((node) => admin.send({ kind: 'reloadFaults' }, { node })));
      },
      judge: async () => {
        history.close();
        return await check(historyPath);
      },
      stop: async () => {
        admin.close();
        history.close();
        await running.stop();
      },
    };
    return cluster;
  },
};

async function viewOf(admin: Client, node: number): Promise<NodeView | undefined> {
  try {
    const { isServing, promise, decidedIdx } = await nodeStatus(admin, node);
    return { node, isLeading: isServing, round: roundOf(promise), decidedIdx };
  } catch {
    return undefined;
  }
}

/** Replaces the file atomically, because a node may read it at any time. */
async function writeLinks(directory: string, troubles: readonly LinkTrouble[]): Promise<void> {
  const path = join(directory, 'run/links.json');
  await writeFile(`${path}.new`, linksFileOf(troubles));
  await rename(`${path}.new`, path);
}

/** Returns VALID, INVALID or UNDECIDED, according to the exit status of `omnikv check`. */
async function check(historyPath: string): Promise<string> {
  const args = [BIN, 'check', historyPath, '--timeout', CHECK_DEADLINE];
  return await new Promise((resolve) => {
    execFile(process.execPath, args, (error, stdout) => {
      const word = /^(VALID|INVALID|UNDECIDED)\b/m.exec(stdout)?.[1];
      resolve(word ?? `not checked: ${error?.message ?? stdout}`);
    });
  });
}
