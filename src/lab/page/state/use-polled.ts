/** Polls one of the server's reading routes, as long as the page is visible. */

import { useEffect, useState } from 'preact/hooks';

import { ResponseError, type Reads, type Server } from './server.ts';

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
/** A longer delay would overflow a timer, which then fires at once. */
const MAX_DELAY_MS = 2 ** 31 - 1;

/**
 * `query` and `delayAfter` are compared by identity. `delayAfter` postpones the next poll after a
 * costly response. A failed poll is always retried soon.
 */
export function usePolled<Route extends keyof Reads>(
  server: Server,
  route: Route,
  query: Reads[Route]['query'],
  delayAfter?: (answer: Reads[Route]['answer']) => number,
): Polled<Route> {
  const [polled, setPolled] = useState<Polled<Route>>({ last: undefined, problem: undefined });
  useEffect(() => {
    let isCurrent = true;
    /** Returns the time until the next poll. */
    const refresh = async () => {
      try {
        const last = { query, answer: await server.read(route, query), atMs: Date.now() };
        if (isCurrent) setPolled({ last, problem: undefined } as Polled<Route>);
        return Math.min(Math.max(delayAfter?.(last.answer) ?? 0, POLL_MS), MAX_DELAY_MS);
      } catch (error) {
        if (isCurrent) setPolled(({ last }) => ({ last, problem: describeFailure(error) }));
        return POLL_MS;
      }
    };
    const poll = async () => {
      const delayMs = document.hidden ? POLL_MS : await refresh();
      if (isCurrent) timer = setTimeout(() => void poll(), delayMs);
    };
    let timer = setTimeout(() => void poll(), DEBOUNCE_MS);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [server, route, query, delayAfter]);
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
