/** Polls one of the server's reading routes, as long as the page is visible. */

import { useEffect, useState } from 'preact/hooks';

import { ResponseError, type Reads, type Server } from './server.js';

export interface Polled<Route extends keyof Reads> {
  /** The last successful response, with its Unix time. It stays while the query changes or later polls fail. */
  readonly last: (Reads[Route] & { readonly atMs: number }) | undefined;
  /** Why the latest poll failed, or undefined if it succeeded. */
  readonly problem: string | undefined;
}

const POLL_MS = 1_000;
/** A new query waits this long, so that typing a prefix does not send one request per letter. */
const DEBOUNCE_MS = 100;
const COUNTDOWN_MS = 250;

/** `query` is compared by identity. With `isOnce`, each query is sent only once. */
export function usePolled<Route extends keyof Reads>(
  server: Server,
  route: Route,
  query: Reads[Route]['query'],
  { isOnce = false } = {},
): Polled<Route> {
  const [polled, setPolled] = useState<Polled<Route>>({ last: undefined, problem: undefined });
  useEffect(() => {
    let isCurrent = true;
    const refresh = async () => {
      try {
        const last = { query, answer: await server.read(route, query), atMs: Date.now() };
        if (isCurrent) setPolled({ last, problem: undefined } as Polled<Route>);
      } catch (error) {
        if (isCurrent) setPolled(({ last }) => ({ last, problem: describeFailure(error) }));
      }
    };
    const poll = async () => {
      if (isOnce || !document.hidden) await refresh();
      if (isCurrent && !isOnce) timer = setTimeout(() => void poll(), POLL_MS);
    };
    let timer = setTimeout(() => void poll(), DEBOUNCE_MS);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [server, route, query, isOnce]);
  return polled;
}

/** The age of a response, for TTLs. A cluster that cannot answer may not be expiring keys, so then it is 0. */
export function useElapsedMs({ last, problem }: Polled<keyof Reads>): number {
  const [nowMs, setNowMs] = useState(Date.now());
  useEffect(() => {
    const timer = setInterval(() => setNowMs(Date.now()), COUNTDOWN_MS);
    return () => clearInterval(timer);
  }, []);
  return last === undefined || problem !== undefined ? 0 : Math.max(nowMs - last.atMs, 0);
}

function describeFailure(error: unknown): string {
  if (!(error instanceof ResponseError)) return 'the dashboard is not running';
  return error.status === 503 ? `the cluster cannot answer: ${error.message}` : error.message;
}
