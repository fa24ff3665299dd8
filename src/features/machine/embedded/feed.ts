/** The feed of `node.applied()`. It reads the node's own log, and runs none of the user's code. */

import { setImmediate as nextTurn } from 'node:timers/promises';

import { OmnikvError } from '../../../core/base/errors.ts';
import { decodeData } from '../state/data-codec.ts';
import type { MachineApplication } from '../state/application/machine-application.ts';
import type { DecidedLog } from '../../../core/node/replica/ports/consensus.ts';
import { AppliedCommands } from '../replica/applied-commands.ts';
import { notFinished } from './calls.ts';
import type { AppliedCommand } from './replicated-node.ts';

export interface FeedSource {
  readonly log: DecidedLog;
  readonly application: Pick<MachineApplication, 'effectsRange' | 'idleUntilIdx'>;
  readonly appliedIdx: () => number;
  /** Resolves to true once `isMet` holds, and to false if the feed must end instead. */
  readonly until: (isMet: () => boolean) => Promise<boolean>;
}

/** The node must have caught up with the leader. */
export async function* feedOf<Command, Result>(
  { log, application, appliedIdx, until }: FeedSource,
  after: number,
): AsyncGenerator<AppliedCommand<Command, Result>, void> {
  const fromIdx = application.effectsRange?.fromIdx;
  if (fromIdx === undefined) throw notFinished('applied()');
  if (after >= appliedIdx()) throw historyGone(`the log of this cluster has no index ${after}`);
  let lastIdx = after;
  let reader = new AppliedCommands(log, after + 1, fromIdx);
  while (await until(() => appliedIdx() > reader.nextIdx)) {
    // The entries before the next command need not be read, and may be compacted.
    const nextIdx = Math.min(application.idleUntilIdx(lastIdx), appliedIdx());
    if (nextIdx > reader.nextIdx) {
      reader = new AppliedCommands(log, nextIdx, fromIdx);
      continue;
    }
    const commands = reader.read(appliedIdx());
    if (commands === undefined)
      throw historyGone(`this node no longer has all commands and results after index ${lastIdx}`);
    for (const { index, command, result } of commands) {
      if (!(await until(() => true))) return;
      lastIdx = index;
      yield {
        index,
        command: decodeData(command) as Command,
        result: decodeData(result) as Result,
      };
    }
    // A consumer that never waits would otherwise block the node while it reads a long log.
    await nextTurn();
  }
}

function historyGone(message: string): OmnikvError {
  return new OmnikvError('OMNIKV_HISTORY_GONE', message, {
    suggestions: [
      'Read the state with its index, as in read((state, { index }) => ({ state, index })), and continue after that index.',
    ],
  });
}
