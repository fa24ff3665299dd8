/**
 * Replaces followers of etcd as its guide says: a learner is added and promoted, then the old member is removed. The
 * leader stays, so that no client's reconnecting is part of the figures.
 */

import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { keyName } from '../keys.js';
import { freePorts, stopAll, untilReady } from '../processes.js';
import { valueOf } from '../values.js';
import { nowMs } from '../writes.js';
import { startEtcd, statusAt } from './etcd-system.js';

/** The most that etcd takes. */
const PUTS_IN_TRANSACTION = 128;
const FILLERS = 8;
const LEARN_MS = 300_000;
const MAX_LAG = 1_000;

interface Member {
  readonly ID: string;
  /** Absent until it has started. */
  readonly name?: string;
  readonly peerURLs: readonly [string];
}

export class EtcdMembers {
  readonly #leaderUrl: string;
  readonly #directory: string;
  readonly #started: ChildProcess[] = [];
  #isStopped = false;

  constructor(leaderUrl: string, directory: string) {
    this.#leaderUrl = leaderUrl;
    this.#directory = directory;
  }

  /** One by one, a million keys would take ten minutes. */
  async fill(keys: number, valueBytes: number): Promise<void> {
    let next = 0;
    const putOf = (n: number) => ({
      request_put: { key: btoa(keyName(n)), value: valueOf(valueBytes, n).toString('base64') },
    });
    const filler = async (): Promise<void> => {
      while (next < keys) {
        const length = Math.min(PUTS_IN_TRANSACTION, keys - next);
        await this.#ask('kv/txn', { success: Array.from({ length }, () => putOf(next++)) });
      }
    };
    await Promise.all(Array.from({ length: FILLERS }, filler));
  }

  /** Gives the moments of the request that etcd took, and of the promotion. */
  async replaceFollower(): Promise<{ readonly startedMs: number; readonly changedMs: number }> {
    const ports = await freePorts(2);
    const [clientUrl = '', peerUrl = ''] = ports.map((port) => `http://127.0.0.1:${port}`);
    const name = `new${this.#started.length + 1}`;
    const startedMs = await this.#change('add', { peerURLs: [peerUrl], isLearner: true });
    const { members } = (await this.#ask('cluster/member/list', {})) as { members: Member[] };
    const cluster = members.map((member) => `${member.name ?? name}=${member.peerURLs[0]}`).join();
    const place = { name, dataPath: join(this.#directory, name), clientUrl, peerUrl };
    this.#started.push(startEtcd(place, cluster, ['--initial-cluster-state', 'existing']));
    const learner = members.find((member) => member.peerURLs[0] === peerUrl)!;
    // etcd would promote it much sooner. `omnikv member` waits for the same.
    await this.#until('the learner', async () => {
      const [leader, learned] = await Promise.all([statusAt(this.#leaderUrl), statusAt(clientUrl)]);
      return Number(leader.raftAppliedIndex) - Number(learned.raftAppliedIndex) < MAX_LAG;
    });
    await this.#change('promote', { ID: learner.ID });
    const changedMs = nowMs();
    const { leader, header } = await statusAt(this.#leaderUrl);
    const old = members.find(({ ID }) => ![learner.ID, leader, header.member_id].includes(ID))!;
    await this.#change('remove', { ID: old.ID });
    return { startedMs, changedMs };
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await stopAll(this.#started);
  }

  /** etcd refuses until it finds the change safe. Gives the moment of the last attempt. */
  async #change(verb: string, request: object): Promise<number> {
    let askedMs = 0;
    const attempt = async (): Promise<boolean> => {
      askedMs = nowMs();
      await this.#ask(`cluster/member/${verb}`, request);
      return true;
    };
    await this.#until(`member ${verb}`, attempt);
    return askedMs;
  }

  async #until(what: string, attempt: () => Promise<boolean>): Promise<void> {
    await untilReady(`etcd: ${what}`, async () => this.#isStopped || (await attempt()), LEARN_MS);
    if (this.#isStopped) throw new Error('etcd was stopped');
  }

  async #ask(path: string, request: object): Promise<unknown> {
    const body = JSON.stringify(request);
    const response = await fetch(`${this.#leaderUrl}/v3/${path}`, { method: 'POST', body });
    if (!response.ok) throw new Error(`etcd, ${path}: ${await response.text()}`);
    return await response.json();
  }
}
