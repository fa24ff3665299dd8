/** The line that describes a connection in CLIENT LIST and CLIENT INFO. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { userNameOf, type ClientState } from './client-state.ts';

function flagsOf(client: ClientState): string {
  const flags = [
    client.gateway.monitors.has(client) ? 'O' : '',
    client.isSubscribed ? 'P' : '',
    client.queuedCount === undefined ? '' : 'x',
    client.waiter === undefined ? '' : 'b',
    client.tracker === undefined ? '' : 't',
    client.tracker?.mode === 'bcast' ? 'B' : '',
    client.settings.isNoEvict ? 'e' : '',
  ];
  return flags.join('') || 'N';
}

function fieldsOf(client: ClientState): Record<string, string | number> {
  const secondsSince = (ms: number): number => Math.floor((client.gateway.uptimeMs - ms) / 1_000);
  return {
    addr: client.address,
    laddr: client.localAddress,
    name: client.settings.name,
    age: secondsSince(client.connectedAtMs),
    idle: secondsSince(client.activeAtMs),
    flags: flagsOf(client),
    db: client.db,
    sub: client.topics.channel.size,
    psub: client.topics.pattern.size,
    ssub: client.topics.shard.size,
    multi: client.queuedCount ?? -1,
    qbuf: client.inputBytes,
    omem: client.unreadBytes,
    'tot-mem': client.inputBytes + client.unreadBytes,
    cmd: client.lastCommand,
    user: userNameOf(client),
    resp: client.protocol,
    'lib-name': client.settings.libraryName,
    'lib-ver': client.settings.libraryVersion,
  };
}

function join(fields: Readonly<Record<string, string | number>>): ByteString {
  return Object.entries(fields)
    .map(([name, value]) => `${name}=${value}`)
    .join(' ');
}

/** CLIENT INFO lacks the counters of CLIENT LIST, because go-redis 9.7 rejects unknown fields there. */
export function infoLineOf(client: ClientState): ByteString {
  return `id=${client.id} ${join(fieldsOf(client))}\n`;
}

export function listLineOf(client: ClientState): ByteString {
  const { inputBytes, outputBytes, commandCount } = client.traffic;
  const counters = `tot-net-in=${inputBytes} tot-net-out=${outputBytes} tot-cmds=${commandCount}`;
  return `id=${client.id} ${join(fieldsOf(client))} ${counters}\n`;
}

/** The line for other gateways. It has no id, and no field that changes with every command. */
export function steadyLineOf(client: ClientState): ByteString {
  const flags = client.isSubscribed ? 'P' : 'N';
  const idle = { age: 0, idle: 0, multi: -1, qbuf: 0, omem: 0, 'tot-mem': 0, cmd: 'NULL' };
  return join({ ...fieldsOf(client), ...idle, flags });
}

export function completeLine(steady: ByteString, id: number, ageMs: number): ByteString {
  return `id=${id} ${steady.replace(' age=0 ', ` age=${Math.floor(ageMs / 1_000)} `)}\n`;
}
