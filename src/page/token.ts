/**
 * How the page proves that it may look: the token from the address that the command printed.
 *
 * It leaves the address at once, so that nobody reads it off a screen or finds it in a history, and
 * stays in this tab. A browser that the command opened got a code instead, which works once.
 */

import type { CodeRequest, TokenAnswer } from '../core/dashboard/scene.js';

const KEPT_AS = 'omnikv.token';
const CODE = /^code=(.+)$/;

/** Undefined: this tab has never had one. */
export async function takeToken(): Promise<string | undefined> {
  const given = decodeURIComponent(location.hash.slice(1));
  if (given !== '') history.replaceState(undefined, '', location.pathname);
  const [, code] = CODE.exec(given) ?? [];
  const token = code === undefined ? given : await exchange({ code });
  if (token !== undefined && token !== '') sessionStorage.setItem(KEPT_AS, token);
  return sessionStorage.getItem(KEPT_AS) ?? undefined;
}

async function exchange(request: CodeRequest): Promise<string | undefined> {
  const response = await fetch('/api/token', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(request),
  });
  // A reload brings a used code: the tab still has the token.
  if (!response.ok) return undefined;
  const answer = (await response.json()) as TokenAnswer;
  return answer.token;
}
