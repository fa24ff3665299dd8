/**
 * The command line of the node process: `--dir CLUSTER --node PID [--recover] [--ipc]`.
 * `omnikv run` adds `--supervised` and passes on its `--http`, `--members`, `--zone`,
 * `--leader-priority` and `--leader-zone`. After damage, it adds `--replaced-at`.
 *
 * Other commands build this command line, not people, so it has no defaults. The node ignores
 * `--place DEV:INODE`, which only helps commands to find the process later.
 */

import { parseArgs } from 'node:util';

import { requireHttpAddress, type HttpAddress } from '../../config/http-address.ts';
import { zoneOfEnvironment, type PlacementFlags } from '../../config/placement.ts';
import { OmnikvError } from '../../base/errors.ts';
import { MAX_PID } from '../../base/limits.ts';

export interface ServerArguments {
  /** The cluster directory. */
  readonly directory: string;
  readonly pid: number;
  /** Whether `recover` started the node. This is only logged, as recovery is automatic (A3). */
  readonly isRecovery: boolean;
  /** Whether the node has an IPC channel to its parent, and stops when that closes (S4). */
  readonly hasParentChannel: boolean;
  /** Whether this process is `omnikv run`, whose standard error a supervisor collects. */
  readonly isSupervised: boolean;
  /** Replaces `listen` under `[http]` in the configuration. */
  readonly http: HttpAddress | undefined;
  /** The addresses of all nodes, if this node shares a token with them in OMNIKV_TOKEN (M14). */
  readonly members: readonly string[] | undefined;
  /** The Unix time at which this node replaced a damaged one in its directory. */
  readonly replacedAtMs: number | undefined;
  /** Replaces the zone and the priority in the configuration. The zone may be from OMNIKV_ZONE. */
  readonly placement: PlacementFlags;
}

export function parseServerArguments(args: readonly string[]): ServerArguments {
  const values = readValues(args);
  const pid = Number(values.node);
  if (values.dir === undefined || values.dir === '') throw usage('--dir names no directory');
  if (!Number.isInteger(pid) || pid < 1 || pid > MAX_PID) {
    throw usage(`--node is ${String(values.node)}; allowed: 1 to ${MAX_PID}`);
  }
  const priority = values['leader-priority'];
  const replacedAt = values['replaced-at'];
  return {
    directory: values.dir,
    pid,
    isRecovery: values.recover === true,
    hasParentChannel: values.ipc === true,
    isSupervised: values.supervised === true,
    http: values.http === undefined ? undefined : requireHttpAddress(values.http),
    members: values.members?.split(','),
    replacedAtMs: replacedAt === undefined ? undefined : Number(replacedAt),
    placement: {
      zone: values.zone ?? zoneOfEnvironment(),
      leaderPriority: priority === undefined ? undefined : Number(priority),
      leaderZone: values['leader-zone'],
    },
  };
}

function readValues(args: readonly string[]) {
  try {
    return parseArgs({
      args: [...args],
      options: {
        dir: { type: 'string' },
        node: { type: 'string' },
        recover: { type: 'boolean' },
        ipc: { type: 'boolean' },
        supervised: { type: 'boolean' },
        members: { type: 'string' },
        'replaced-at': { type: 'string' },
        http: { type: 'string' },
        zone: { type: 'string' },
        'leader-priority': { type: 'string' },
        'leader-zone': { type: 'string' },
        place: { type: 'string' },
      },
    }).values;
  } catch (error) {
    throw usage((error as Error).message);
  }
}

function usage(message: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [
      'node dist/core/server/main.bundle.cjs --dir CLUSTER --node PID [--recover] [--ipc]',
    ],
  });
}
