/** The replies of the Redis model, in RESP2. */

export const NULL = '$-1\r\n';
export const NULL_ARRAY = '*-1\r\n';

export function integer(value: number): string {
  return `:${value}\r\n`;
}

export function bulk(text: string | undefined): string {
  return text === undefined ? NULL : `$${text.length}\r\n${text}\r\n`;
}

/** `replies` are encoded already. */
export function nested(replies: readonly string[]): string {
  return `*${replies.length}\r\n${replies.join('')}`;
}

export function array(items: readonly string[]): string {
  return nested(items.map(bulk));
}

/** Stands in for the reply of a command that waits. A reader of a stream waits after an id. */
export function blocked(key: string, afterId?: string): string {
  return `blocked on ${key}${afterId === undefined ? '' : ` after ${afterId}`}`;
}

export function isBlocked(reply: string): boolean {
  return reply.startsWith('blocked on ');
}

/** Returns the text of a bulk string. */
export function textOfBulk(reply: string): string {
  return reply.split('\r\n')[1] ?? '';
}
