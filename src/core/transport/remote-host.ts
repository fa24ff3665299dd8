import type { Socket } from 'node:net';

/** The IP address of the other end. A listener for both IP versions sees IPv4 as `::ffff:a.b.c.d`. */
export function remoteHostOf({ remoteAddress = '?' }: Pick<Socket, 'remoteAddress'>): string {
  return remoteAddress.replace(/^::ffff:(?=\d+\.)/, '');
}
