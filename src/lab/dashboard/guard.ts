/**
 * Access control: only a page that has the dashboard's token may read or change the cluster. The
 * page's static files, `TOKEN_PATH` and `RUN_PATH` need no token.
 *
 * Any website in the user's browser, and any other user of the machine, can send requests to the
 * port. The headers of every request are therefore checked before its body is read:
 *
 * | check                                         | protects against                      |
 * |-----------------------------------------------|---------------------------------------|
 * | `Host` is a loopback name, with any port      | DNS rebinding                         |
 * | `Origin` matches `Host`; a POST must have one | scripts of other sites                |
 * | a POST is `application/json`                  | cross-site forms                      |
 * | a path under /api/ needs the token            | other users, and all the cases above  |
 *
 * Responses have no CORS headers, so other sites cannot read them.
 *
 * An open page keeps polling after the dashboard has exited, when another process may own the port.
 * The page therefore never sends the token itself, but a key derived from it that is valid for one
 * run of the dashboard.
 */

import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto';

export interface RequestHead {
  readonly method: string;
  readonly path: string;
  /** Alternating names and values, as received, so that duplicate headers can be detected. */
  readonly rawHeaders: readonly string[];
}

/** Exchanges a single-use code for the token, and therefore needs no token. */
export const TOKEN_PATH = '/api/token';
/** Returns the run id from which a page derives its key, and therefore needs no token. */
export const RUN_PATH = '/api/run';
const OPEN_PATHS = [TOKEN_PATH, RUN_PATH];

/** A forwarded port differs from the dashboard's own. DNS rebinding depends on the name alone. */
const LOOPBACK_HOST = /^(?:127\.0\.0\.1|localhost|\[::1\])(?::\d{1,5})?$/;

export class Guard {
  readonly #token: string;
  readonly #key: string;
  readonly #codes = new Set<string>();

  constructor({ token, run }: { readonly token: string; readonly run: string }) {
    this.#token = token;
    this.#key = keyOf(token, run);
  }

  /** Returns the reason to reject the request, or undefined if it is allowed. */
  rejectionOf({ method, path, rawHeaders }: RequestHead): string | undefined {
    const host = valuesOf(rawHeaders, 'host');
    if (host.length !== 1 || !LOOPBACK_HOST.test(host[0]!)) {
      return 'the dashboard answers only at localhost, 127.0.0.1 or [::1]';
    }
    const isPost = method === 'POST';
    const origin = valuesOf(rawHeaders, 'origin');
    const isSameOrigin = origin.length === 1 && origin[0] === `http://${host[0]}`;
    if ((isPost || origin.length > 0) && !isSameOrigin) {
      return 'the request comes from another page';
    }
    if (isPost && !isJson(valuesOf(rawHeaders, 'content-type'))) {
      return 'the request is not application/json';
    }
    if (!path.startsWith('/api/') || OPEN_PATHS.includes(path)) return undefined;
    const [authorization, ...more] = valuesOf(rawHeaders, 'authorization');
    const given = /^Bearer ([\w-]+)$/.exec(authorization ?? '')?.[1];
    const isOurs = (text: string) => isSame(text, this.#key) || isSame(text, this.#token);
    const isKnown = given !== undefined && more.length === 0 && isOurs(given);
    return isKnown ? undefined : 'the page does not have the token of this dashboard';
  }

  /** Creates a single-use code for a URL that other users can see in the process list. */
  newCode(): string {
    const code = newSecret();
    this.#codes.add(code);
    return code;
  }

  /** Exchanges a code for the token. Returns undefined if the code is unknown or already used. */
  tokenFor(code: string): string | undefined {
    const known = [...this.#codes].find((candidate) => isSame(candidate, code));
    if (known === undefined) return undefined;
    this.#codes.delete(known);
    return this.#token;
  }
}

/** Derives a key that is valid for one run and does not reveal the token. */
export function keyOf(token: string, run: string): string {
  return createHmac('sha256', token).update(run).digest('base64url');
}

/** Returns 128 random bits in a URL-safe encoding. */
export function newSecret(): string {
  return randomBytes(16).toString('base64url');
}

function valuesOf(rawHeaders: readonly string[], name: string): readonly string[] {
  return rawHeaders.filter((_, at) => at % 2 === 1 && rawHeaders[at - 1]!.toLowerCase() === name);
}

function isJson([type = '', ...more]: readonly string[]): boolean {
  return more.length === 0 && /^application\/json *(;|$)/i.test(type);
}

/** Compares in constant time. `timingSafeEqual` needs equal lengths, so the strings are hashed. */
function isSame(a: string, b: string): boolean {
  const digest = (text: string) => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(a), digest(b));
}
