/** Answers `status` for nodes that must not take part in this node's cluster, or not yet. */

import { MAX_INIT_NODES } from '../../../core/base/limits.ts';
import { machine } from '../../../core/base/platform/machine.ts';
import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import { nodeScheduler } from '../../../core/base/platform/node/node-scheduler.ts';
import { nodeSocketFiles } from '../../../core/base/platform/node/socket-file.ts';
import { connectionLimits } from '../../../core/transport/connection-limits.ts';
import { SocketServer, type Guests } from '../../../core/transport/socket-server.ts';
import type { ServerReplyBody } from '../../../core/store/wire/client-messages.ts';
import { PROTOCOL_VERSIONS } from '../../../core/store/wire/index.ts';
import { acceptNodes, Listener, socketPathOf, type MachineStatus } from './node-contact.ts';
import type { EmbeddedSettings } from './settings.ts';
import type { Startup } from './startup.ts';

/** Rejects every request but `status` with `reason`, after which a client tries another node. */
export function statusService(
  { clusterId }: EmbeddedSettings,
  status: () => MachineStatus,
  reason: string,
): Guests {
  const refusal: ServerReplyBody = {
    kind: 'refused',
    code: 'OMNIKV_NOT_LEADER',
    message: reason,
    leader: 0,
  };
  return {
    clusterId: Buffer.from(clusterId, 'hex'),
    onClient: (connection) => {
      connection.setHandlers({
        onRequest: ({ id, body }) => {
          if (body.kind !== 'status') connection.reply({ id, body: refusal });
          else connection.reply({ id, body: { kind: 'status', json: JSON.stringify(status()) } });
        },
        onClose: () => undefined,
      });
    },
  };
}

/** Listens at the node's address during `run`, and lets no peer in, because the node must not vote. */
export async function whileTellingStatus<Result>(
  settings: EmbeddedSettings,
  { status, startup }: { readonly status: () => MachineStatus; readonly startup: Startup },
  run: () => Promise<Result>,
): Promise<Result> {
  const { pid, logger } = settings;
  const server = new SocketServer({
    ...statusService(settings, status, `node ${pid} is still starting`),
    path: socketPathOf(settings),
    pid,
    membership: undefined,
    socketFiles: nodeSocketFiles,
    clock: nodeClock,
    scheduler: nodeScheduler,
    logger,
    links: {
      lowestVersion: PROTOCOL_VERSIONS.lowest,
      acceptInbound: (_from, socket) => socket.close({ kind: 'closedHere' }),
      close: () => undefined,
    },
    limits: connectionLimits(machine.openFileLimit(), MAX_INIT_NODES),
    gate: acceptNodes,
    describe: () => ({ appliedIdx: 0, leader: 0 }),
  });
  const listener = new Listener(settings, server);
  try {
    await listener.listen(startup);
    return await run();
  } finally {
    await listener.close();
  }
}
