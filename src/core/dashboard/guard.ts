/**
 * Who may look and press: pages that the command itself has opened, and nobody else. Pure but for the
 * random code.
 *
 * Every page of every site that is open in the same browser can send requests to this port, and any user
 * of the machine can. So each request is judged by its head, before anything of its body is read:
 *
 * | what must hold                                         | against                                    |
 * |--------------------------------------------------------|--------------------------------------------|
 * | `Host` is a loopback name, with any port               | a site whose name leads here (DNS rebinding) |
 * | `Origin` matches `Host`; a POST must have one          | scripts of another site                    |
 * | a POST is `application/json`                           | forms, which need no script                |
 * | what is under /api/ has the token                      | other users, and all of the above          |
 *
 * There are no CORS headers, so nobody else can read an answer either.
 *
 * An open page goes on asking when the command has ended, and somebody else may have got the port. So it never sends the
 * token, but a key that it makes of it for this run alone.
 */

import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto';

export interface RequestHead {
  readonly method: string;
  readonly path: string;
  /** Names and values in turn, as they came: a name that comes twice is no mistake of ours. */
  readonly rawHeaders: readonly string[];
}

/** A page gets its token here, and has none yet. */
export const TOKEN_PATH = '/api/token';
/** What it needs to make its key. */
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

  /** Why the request must not be answered; undefined if it may. */
  refusalOf({ method, path, rawHeaders }: RequestHead): string | undefined {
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

  /** For the address of a browser that is opened: others can see it in the list of processes. */
  newCode(): string {
    const code = newSecret();
    this.#codes.add(code);
    return code;
  }

  /** The token for a code, once; undefined if the code was never given out, or is used up. */
  tokenFor(code: string): string | undefined {
    const known = [...this.#codes].find((candidate) => isSame(candidate, code));
    if (known === undefined) return undefined;
    this.#codes.delete(known);
    return this.#token;
  }
}

/** Of no use for another run, and says nothing of the token. */
export function keyOf(token: string, run: string): string {
  return createHmac('sha256', token).update(run).digest('base64url');
}

/** 128 bits, as a fragment of an address takes them. */
export function newSecret(): string {
  return randomBytes(16).toString('base64url');
}

function valuesOf(rawHeaders: readonly string[], name: string): readonly string[] {
  return rawHeaders.filter((_, at) => at % 2 === 1 && rawHeaders[at - 1]!.toLowerCase() === name);
}

function isJson([type = '', ...more]: readonly string[]): boolean {
  return more.length === 0 && /^application\/json *(;|$)/i.test(type);
}

/** In a time that says nothing of how much is right: of digests, as it needs equal lengths. */
function isSame(a: string, b: string): boolean {
  const digest = (text: string) => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(a), digest(b));
}
