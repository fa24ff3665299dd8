import { useCallback, useEffect, useRef, useState } from 'preact/hooks';

import type { Notice } from './draw/notice-line.tsx';
import { linkTo, parseAddress, type Address, type Go, type View } from './state/address.ts';
import type { ActionRecord } from './state/api-types.ts';
import type { Server } from './state/server.ts';
import { NOTHING_YET, watch, type Watched } from './watch.ts';

export function useWatched(server: Server): Watched {
  const [watched, setWatched] = useState(NOTHING_YET);
  useEffect(() => watch(server, setWatched), [server]);
  return watched;
}

/** `firstView` is shown if the address names no view. */
export function useAddress(firstView: View): { readonly address: Address; readonly go: Go } {
  const [fallback] = useState<Address>({ view: firstView });
  const [fragment, setFragment] = useState(location.hash);
  useEffect(() => {
    const update = () => setFragment(location.hash);
    update();
    addEventListener('hashchange', update);
    return () => removeEventListener('hashchange', update);
  }, []);
  const go: Go = (address, isReplacing = false) => {
    const link = linkTo(address);
    if (link !== location.hash) history[isReplacing ? 'replaceState' : 'pushState'](null, '', link);
    setFragment(link);
  };
  return { address: parseAddress(fragment) ?? fallback, go };
}

export type Act = (words: readonly string[]) => Promise<ActionRecord | undefined>;

const NOTICE_MS = 8_000;

export function useActions(server: Server) {
  const [notice, setNotice] = useState<Notice | undefined>(undefined);
  const fail = useCallback((error: unknown) => {
    const text = error instanceof Error ? error.message : String(error);
    setNotice({ state: 'failed', text });
  }, []);
  const latest = useRef(0);
  const act: Act = useCallback(
    async (words) => {
      latest.current += 1;
      const self = latest.current;
      setNotice({ state: 'running', text: `omnikv ${words.join(' ')}` });
      try {
        const action = await server.action({ words });
        const { state, command, answer = command } = action;
        // The status line shows only the newest action. An older result still appears in the action
        // history.
        if (self === latest.current)
          setNotice({ state, text: state === 'failed' ? answer : command });
        return action;
      } catch (error) {
        fail(error);
        return undefined;
      }
    },
    [server, fail],
  );
  useEffect(() => {
    if (notice?.state !== 'done') return undefined;
    const timer = setTimeout(() => setNotice(undefined), NOTICE_MS);
    return () => clearTimeout(timer);
  }, [notice]);
  return { notice, act, fail };
}

const THEMES = ['auto', 'light', 'dark'] as const;
const THEME_KEPT_AS = 'omnikv.theme';

/** The `auto` theme follows the operating system. */
export function useTheme() {
  const [theme, setTheme] = useState(() => {
    const kept = localStorage.getItem(THEME_KEPT_AS);
    return THEMES.find((known) => known === kept) ?? 'auto';
  });
  useEffect(() => {
    document.documentElement.dataset.theme = theme;
    localStorage.setItem(THEME_KEPT_AS, theme);
  }, [theme]);
  const next = THEMES[(THEMES.indexOf(theme) + 1) % THEMES.length]!;
  return { theme, change: () => setTheme(next) };
}
