/**
 * Gives a directory its node for `omnikv run --members`, by founding a cluster or by joining one
 * (M14). `founding/decisions.ts` decides which.
 *
 * The process may be killed at any point. It creates `config/founding` before it writes anything
 * else. If `config/cluster.toml` is missing, only `config/founding` or the key of an unfinished
 * join allows a later call to move the files of a node aside. Otherwise they may be real data, and
 * are reported.
 */

import { existsSync } from 'node:fs';

import { formatEndpoint } from '../../../core/base/endpoint.ts';
import { OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { LastReason } from '../../../core/base/last-reason.ts';
import {
  answerWithoutData,
  FOUNDER,
  nextStep,
  type Answer,
  type Question,
  type Step,
} from '../founding/index.ts';
import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { PORT_SERVICES, withToken } from '../port-services/index.ts';
import type { PskService } from '../port/psk-service.ts';
import {
  ensureDirectory,
  removeIfThere,
  writeFileAtomically,
} from '../../../core/cluster/directory/cluster-files.ts';
import { listDamagedCopies } from './damaged-copies.ts';
import { findCluster, placeAt } from '../../../core/cluster/directory/find-cluster.ts';
import { followMove } from './follow-move.ts';
import { clusterNames, ownerOf, requireNames } from '../../../core/cluster/directory/own-files.ts';
import { findRemains, initCluster } from '../../../core/cluster/init-cluster.ts';
import type { Place } from '../../../core/cluster/directory/cluster-handle.ts';
import { joinCluster, pendingKeys, rejoinIfPassedOver } from './join-cluster.ts';
import {
  ASK_MS,
  askOthers,
  mayJoinLater,
  waitForNode,
  type MemberOptions,
  type WaitingNode,
} from './waiting-node.ts';

export interface FoundOrJoinOptions extends MemberOptions {
  /** Whether `network.listen` comes from `--listen`, and is not the default. */
  readonly isListenGiven: boolean;
  /** Called after this process has founded a new, empty cluster. */
  readonly onFounded: () => void;
}

/** Resolves when the directory holds a node. Waits for as long as the other nodes require. */
export async function foundOrJoin(options: FoundOrJoinOptions): Promise<void> {
  const { directory, features, members } = options;
  const place = placeAt(directory, features);
  const { layout } = place;
  const { foundingFile } = layout;
  if (existsSync(layout.clusterFile)) {
    followMove(findCluster({ directory, features }), options);
    await rejoinIfPassedOver(findCluster({ directory, features }));
  } else {
    requireNames(place, clusterNames(place));
    if (!existsSync(foundingFile) && pendingKeys(layout).length === 0) requireEmpty(place);
    ensureDirectory(fileSystem, layout.configDirectory);
    writeFileAtomically(fileSystem, foundingFile, new Uint8Array());
    await waitForNode(new EmptyNode(options, place), options);
  }
  // A node that has once been the whole list may have taken writes, and must keep serving.
  if (members.length === 1) removeIfThere(fileSystem, layout.founderFile(FOUNDER));
  if (ownerOf(place, foundingFile) === 'own') removeIfThere(fileSystem, foundingFile);
}

function requireEmpty(place: Place): void {
  const remains = findRemains(place);
  if (remains.length === 0) return;
  const message = `${place.layout.directory} holds ${remains.join(', ')}, but no config/cluster.toml`;
  throw new OmnikvError('OMNIKV_CLUSTER_EXISTS', message, {
    suggestions: ['Put that file back, or empty the directory so that it joins as a new node.'],
  });
}

class EmptyNode implements WaitingNode {
  readonly isDamaged = false;
  readonly services: readonly PskService[];
  readonly #options: FoundOrJoinOptions;
  readonly #place: Place;
  readonly #own: Question;
  #isInstalling = false;
  readonly #reason = new LastReason();

  constructor(options: FoundOrJoinOptions, place: Place) {
    this.#options = options;
    this.#place = place;
    const address = formatEndpoint(options.network.advertise);
    this.#own = { address, members: options.members.map(formatEndpoint) };
    const offer = withToken(options.key, undefined);
    this.services = [
      offer(PORT_SERVICES.founding, { handle: (question) => this.#answer(question) }),
    ];
  }

  whyNotReady(): string {
    return `the node has no data: ${this.#reason.text ?? 'the other nodes have not been asked yet'}`;
  }

  isSuperseded(): boolean {
    return existsSync(this.#place.layout.clusterFile);
  }

  #answer(question: Question): Answer {
    const isInstalling = this.#isInstalling || this.isSuperseded();
    const own = { ...this.#own, damagedCopy: this.#damagedCopy, isInstalling };
    return answerWithoutData(own, question);
  }

  async poll(): Promise<boolean> {
    const answers = await askOthers(this.#options, {
      service: PORT_SERVICES.founding,
      question: this.#own,
      ifKeyRejected: 'it has another token, or runs without --members',
    });
    return await this.#perform(nextStep({ ...this.#own, damagedCopy: this.#damagedCopy }, answers));
  }

  get #damagedCopy(): string | undefined {
    return listDamagedCopies(this.#place)[0]?.path;
  }

  /** Returns true once the directory holds a node. */
  async #perform(step: Step): Promise<boolean> {
    if (this.isSuperseded()) return true;
    if (step.kind === 'wait') return this.#wait(step.reason);
    const { directory, features, network, logger } = this.#options;
    this.#isInstalling = true;
    if (step.kind === 'found') {
      logger.info('founding');
      const { clusterId } = await initCluster({
        directory,
        features,
        nodeCount: 1,
        mode: 'replace',
        network,
        fill: ({ layout }) => {
          writeFileAtomically(fileSystem, layout.founderFile(FOUNDER), new Uint8Array());
          return Promise.resolve();
        },
      });
      logger.info('founded', { clusterId });
      this.#options.onFounded();
      return true;
    }
    try {
      logger.info('joining');
      const { invitation } = step;
      const join = { directory, invitation, network, replacesExisting: true, timeoutMs: ASK_MS };
      const { clusterId, pid } = await joinCluster({ ...join, features });
      logger.info('joined', { clusterId, node: pid });
      return true;
    } catch (error) {
      if (!mayJoinLater(error)) throw error;
      this.#isInstalling = false;
      return this.#wait(reasonOf(error));
    }
  }

  #wait(reason: string): false {
    if (this.#reason.changesTo(reason)) this.#options.logger.info('waiting', { reason });
    return false;
  }
}
