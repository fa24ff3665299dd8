/** The address at which a node serves its metrics and health checks. */

import { OmnikvError } from '../base/errors.ts';

export interface HttpAddress {
  /** An IP address, or `localhost`. */
  readonly host: string;
  /** 0 selects any free port, which the node logs. */
  readonly port: number;
}

export const ALLOWED_HTTP_ADDRESS = 'an IP address and a port, such as "127.0.0.1:16680"';

const ADDRESS = /^(?:(localhost|\d{1,3}(?:\.\d{1,3}){3})|\[([0-9a-f:.]+)\]):(\d{1,5})$/i;
const MAX_PORT = 65_535;

/** Returns undefined if the text is not such an address. */
export function parseHttpAddress(text: string): HttpAddress | undefined {
  const [, plain, bracketed, digits] = ADDRESS.exec(text) ?? [];
  const host = plain ?? bracketed;
  const port = Number(digits);
  if (host === undefined || port > MAX_PORT) return undefined;
  // Node.js would look up a malformed IP address as a name.
  return URL.canParse(`http://${text}`) ? { host, port } : undefined;
}

/** Parses the value of `--http`. Throws `OMNIKV_USAGE`. */
export function requireHttpAddress(text: string): HttpAddress {
  const address = parseHttpAddress(text);
  if (address !== undefined) return address;
  const message = `--http is ${JSON.stringify(text)}; allowed: ${ALLOWED_HTTP_ADDRESS}`;
  throw new OmnikvError('OMNIKV_USAGE', message);
}
