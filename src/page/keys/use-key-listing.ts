/** Polls the server for one page of keys and locks, as long as the page is visible. */

import { useEffect, useState } from 'preact/hooks';

import type { KeyListing, KeyQuery } from '../../core/services/dashboard/key-listing.js';
import { ResponseError, type Server } from '../state/server.js';

export interface PolledListing {
  /** The last successful response. It stays while the query changes or later polls fail. */
  readonly last: Received | undefined;
  /** Why the latest poll failed, or undefined if it succeeded. */
  readonly problem: string | undefined;
}

interface Received {
  readonly query: KeyQuery;
  readonly listing: KeyListing;
  /** The Unix time at which the response arrived. */
  readonly atMs: number;
}

const POLL_MS = 1_000;
/** A new query waits this long, so that typing a prefix does not send one request per letter. */
const DEBOUNCE_MS = 150;

export function useKeyListing(server: Server, wanted: KeyQuery): PolledListing {
  const { prefix, after, redisDb, redisFrom, only } = wanted;
  const [polled, setPolled] = useState<PolledListing>({ last: undefined, problem: undefined });
  useEffect(() => {
    const query = { prefix, after, redisDb, redisFrom, only };
    let isCurrent = true;
    const refresh = async () => {
      try {
        const last = { query, listing: await server.keys(query), atMs: Date.now() };
        if (isCurrent) setPolled({ last, problem: undefined });
      } catch (error) {
        if (isCurrent) setPolled(({ last }) => ({ last, problem: describeFailure(error) }));
      }
    };
    const poll = async () => {
      if (!document.hidden) await refresh();
      if (isCurrent) timer = setTimeout(() => void poll(), POLL_MS);
    };
    let timer = setTimeout(() => void poll(), DEBOUNCE_MS);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [server, prefix, after, redisDb, redisFrom, only]);
  return polled;
}

function describeFailure(error: unknown): string {
  if (!(error instanceof ResponseError)) return 'the dashboard is not running';
  return error.status === 503 ? `the cluster cannot answer: ${error.message}` : error.message;
}
