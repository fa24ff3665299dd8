/** Patches a state machine to report each entry that it applies and each snapshot that it loads. */

import type { Command, CommandReply } from '../../../core/store/kv/operations/command.ts';
import type { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';

export function observeApplies(
  stateMachine: KvStateMachine,
  told: {
    readonly onApplied: (index: number, command: Command, reply: CommandReply) => void;
    readonly onLoaded: (snapshotIdx: number) => void;
  },
): void {
  const apply = stateMachine.apply.bind(stateMachine);
  stateMachine.apply = (index, command, recorded) => {
    const reply = apply(index, command, recorded);
    told.onApplied(index, command, reply);
    return reply;
  };
  const endLoading = stateMachine.endLoading.bind(stateMachine);
  stateMachine.endLoading = (appliedIdx) => {
    endLoading(appliedIdx);
    told.onLoaded(appliedIdx);
  };
}
