/**
 * WAIT and WAITAOF. Every acknowledged write is already in the logs of a write quorum of nodes, so
 * there is nothing to wait for. Both report that quorum without the leader as the replicas.
 */

import { ArgumentCursor } from '../../engine/model/argument-cursor.ts';
import { countOf } from '../../engine/model/arguments.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { CommandError } from '../../engine/model/errors.ts';
import type { Reply } from '../../engine/model/reply.ts';
import type { NodeStatus } from '../../../../core/store/wire/node-status.ts';
import type { ClientState, GatewayCommand } from './client-state.ts';

export const WAIT_COMMANDS: readonly GatewayCommand[] = [
  { kind: 'connection', name: 'wait', arity: 3, hints: ['@connection'], run: wait },
  { kind: 'connection', name: 'waitaof', arity: 4, hints: ['@connection'], run: waitForDisks },
];

/** WAIT numreplicas timeout */
async function wait(command: Arguments, client: ClientState): Promise<Reply> {
  const args = new ArgumentCursor(command);
  args.integer();
  checkTimeout(args);
  return await countReplicas(client);
}

/** WAITAOF numlocal numreplicas timeout */
async function waitForDisks(command: Arguments, client: ClientState): Promise<Reply> {
  const args = new ArgumentCursor(command);
  const localCount = args.integer();
  if (localCount !== 0 && localCount !== 1) {
    throw new CommandError('ERR value is out of range, value must between 0 and 1');
  }
  countOf(args.next());
  checkTimeout(args);
  return [1, await countReplicas(client)];
}

function checkTimeout(args: ArgumentCursor): void {
  if (args.integer('ERR timeout is not an integer or out of range') < 0) {
    throw new CommandError('ERR timeout is negative');
  }
}

async function countReplicas({ gateway }: ClientState): Promise<number> {
  const { json } = await gateway.cluster.send({ kind: 'status' });
  const { configuration } = JSON.parse(json) as NodeStatus;
  return (configuration?.writeQuorumSize ?? 1) - 1;
}
