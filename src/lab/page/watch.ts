/**
 * Long-polls the server for new updates, each of which is the cluster's state at one moment. Polling
 * continues after the server has exited, so that the page reconnects when the dashboard is started
 * again.
 */

import { remember } from './history.ts';
import type { ActionRecord, DashboardUpdate, UpdatesResponse } from './state/api-types.ts';
import { ResponseError, type Server } from './state/server.ts';

export interface Watched {
  /** `refused` means that the server rejects the page's token. */
  readonly contact: 'none yet' | 'here' | 'lost' | 'refused';
  readonly directory: string;
  /** True under `omnikv demo`, where the page shows a guided tour. */
  readonly isDemo: boolean;
  readonly isReadOnly: boolean;
  readonly updates: readonly DashboardUpdate[];
  readonly actions: readonly ActionRecord[];
}

export const NOTHING_YET: Watched = {
  contact: 'none yet',
  directory: '',
  isDemo: false,
  isReadOnly: false,
  updates: [],
  actions: [],
};

/** The pause can be short, because the server holds each request until it has a new update. */
const PAUSE_MS = 50;
const HIDDEN_PAUSE_MS = 2_000;
const LOST_PAUSE_MS = 1_000;

/** Starts polling, and returns a function that stops it. */
export function watch(server: Server, onChange: (watched: Watched) => void): () => void {
  let watched = NOTHING_YET;
  let run = '';
  let after = 0;
  const end = new AbortController();
  const isOver = () => end.signal.aborted;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let isAsking = false;

  const ask = async () => {
    if (isAsking || isOver()) return;
    isAsking = true;
    clearTimeout(timer);
    try {
      const answer = await server.updates(run, after);
      const isNewRun = answer.run !== run;
      run = answer.run;
      after = answer.scenes.at(-1)?.seq ?? (isNewRun ? 0 : after);
      watched = withAnswer(watched, answer);
    } catch (error) {
      const isRefused = error instanceof ResponseError && error.status === 403;
      watched = { ...watched, contact: isRefused ? 'refused' : 'lost' };
    }
    isAsking = false;
    if (isOver()) return;
    onChange(watched);
    const pause = document.hidden ? HIDDEN_PAUSE_MS : PAUSE_MS;
    timer = setTimeout(() => void ask(), watched.contact === 'here' ? pause : LOST_PAUSE_MS);
  };
  const onVisible = () => {
    if (!document.hidden) void ask();
  };
  document.addEventListener('visibilitychange', onVisible);
  void ask();
  return () => {
    end.abort();
    clearTimeout(timer);
    document.removeEventListener('visibilitychange', onVisible);
  };
}

function withAnswer(watched: Watched, answer: UpdatesResponse): Watched {
  const { directory, isDemo, isReadOnly, scenes: updates, deeds } = answer;
  return {
    contact: 'here',
    directory,
    isDemo,
    isReadOnly,
    actions: deeds,
    updates: remember(watched.updates, updates),
  };
}
