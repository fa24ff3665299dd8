/** Makes the nodes forget archives that an admin has given up. */

import { advice, omnikv, type Advice } from '../../../core/base/advice/index.ts';
import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import { printable } from '../../../core/base/text.ts';
import type { NodeStatus, ReportedArchive } from '../../../core/store/wire/node-status.ts';
import type { Client } from '../../../core/client/index.ts';
import { resolveLocation } from '../object-store/index.ts';

type Sender = Pick<Client, 'send'>;

const NODE_TIMEOUT_MS = 3_000;

/** Records that the cluster has no archive (Y11). */
export async function forgetAllArchives(client: Sender, deadlineMs: number): Promise<void> {
  await client.send({ kind: 'forgetArchive' }, { deadlineMs });
  // Without this, the next archiver would bring back the warnings of all earlier archives.
  await drop(client, await pidsOf(client), undefined);
}

/** `name` is a location or an id. Returns the ids of the forgotten archive and of the others. */
export async function forgetArchive(client: Sender, name: string) {
  const pids = await pidsOf(client);
  const known = await knownArchives(client, pids);
  const path = resolveLocation(name).replace(/\/$/, '');
  const matches = known.filter(({ id, location }) => id === name || location?.path === path);
  if (matches.length !== 1) {
    const problem = matches.length === 0 ? 'know no archive' : 'know several archives';
    throw new OmnikvError('OMNIKV_USAGE', `the nodes that answer ${problem} named ${name}`, {
      suggestions: (matches.length === 0 ? known : matches).map(adviseForgetting),
    });
  }
  const { id } = matches[0]!;
  const missed = await drop(client, pids, id);
  if (missed.length > 0) {
    const nodes = missed.map((pid) => `node ${pid}`).join(' and ');
    throw new OmnikvError('OMNIKV_UNREACHABLE', `${nodes} could not be told to forget ${name}`, {
      suggestions: ['The other nodes have forgotten it. Repeat the command when all nodes answer.'],
    });
  }
  return { id, remaining: known.map((each) => each.id).filter((other) => other !== id) };
}

async function pidsOf(client: Sender): Promise<number[]> {
  return (await client.send({ kind: 'members' })).members.map(({ pid }) => pid);
}

async function knownArchives(client: Sender, pids: readonly number[]): Promise<ReportedArchive[]> {
  const answers = await Promise.allSettled(
    pids.map((node) => client.send({ kind: 'status' }, { deadlineMs: NODE_TIMEOUT_MS, node })),
  );
  const all = answers.flatMap((answer) => {
    if (answer.status === 'rejected') return [];
    return (JSON.parse(answer.value.json) as NodeStatus).archive?.archives ?? [];
  });
  return [...new Map(all.map((archive) => [archive.id, archive])).values()];
}

/** Returns the nodes that could not be told. */
async function drop(client: Sender, pids: readonly number[], id: string | undefined) {
  const tell = async (node: number): Promise<number[]> => {
    try {
      await client.send({ kind: 'dropArchive', id }, { deadlineMs: NODE_TIMEOUT_MS, node });
      return [];
    } catch (error) {
      if (id !== undefined && errorIdOf(error) === 'OMNIKV_NOT_ALLOWED') throw error;
      return [node];
    }
  };
  return (await Promise.all(pids.map(tell))).flat();
}

function adviseForgetting({ id, location }: ReportedArchive): Advice {
  const what =
    location === undefined
      ? 'the archive of an older archiver'
      : printable(`${location.path}, written from ${location.host}`);
  return advice`To forget ${what}: ${omnikv`backup ${id} --no-archive`}`;
}
