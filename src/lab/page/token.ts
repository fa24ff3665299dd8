/**
 * Reads the access token from the URL that `omnikv dashboard` printed.
 *
 * The token is removed from the address bar at once, so that it is not left on screen or in the
 * history, and is kept in this tab's session storage. A browser that the command opened gets a
 * single-use code instead, and exchanges it for the token.
 */

import type { CodeRequest, TokenResponse } from '../dashboard/api-types.ts';
import { isAddress, parseAddress } from './state/address.ts';
import { Server } from './state/server.ts';

const KEPT_AS = 'omnikv.token';
const CODE = /^code=(.+)$/;

/**
 * Replaces a token in the address by `fragment`. Returns undefined if this tab has never had one.
 * A mistyped address or an outdated token does not replace the token that the tab has.
 */
export async function takeToken(fragment = ''): Promise<string | undefined> {
  const given = isAddress(location.hash) ? '' : location.hash.slice(1);
  if (given !== '') {
    const isView = parseAddress(`#/${given}`) !== undefined;
    history.replaceState(undefined, '', location.pathname + (isView ? `#/${given}` : fragment));
    const token = isView ? undefined : await validToken(given).catch(() => undefined);
    if (token !== undefined) sessionStorage.setItem(KEPT_AS, token);
  }
  return sessionStorage.getItem(KEPT_AS) ?? undefined;
}

async function validToken(given: string): Promise<string | undefined> {
  const [, code] = CODE.exec(given) ?? [];
  if (code !== undefined) return await exchange({ code });
  await new Server(given).checkAccess();
  return given;
}

async function exchange(request: CodeRequest): Promise<string | undefined> {
  const response = await fetch('/api/token', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(request),
  });
  // The code was already used. The tab may still have the token from that time.
  if (!response.ok) return undefined;
  const answer = (await response.json()) as TokenResponse;
  return answer.token;
}
