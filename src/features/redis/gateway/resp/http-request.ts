import type { Request } from './request-parser.ts';

/**
 * A web page can make a browser post to the port, and the lines of the body would run as inline
 * commands. Like Redis, the gateway recognises such a request by the lines that precede the body.
 */
export function isHttp([name = '']: Request): boolean {
  return (name.length === 4 || name.length === 5) && /^(?:post|host:)$/i.test(name);
}
