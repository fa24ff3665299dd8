/** The run that the page shows, and the position in it, kept equal to the address. */

import { useLayoutEffect, useState } from 'preact/hooks';

import { formatAddress, parseAddress } from '../model/address.ts';
import { MoveError, type Move } from '../model/moves.ts';
import { Run, type Frame } from '../model/run.ts';

/** Safari throws if a page replaces its address more than 100 times in 30 seconds. */
const ADDRESS_DELAY_MS = 350;

interface Selection {
  readonly kind: 'server' | 'packet';
  readonly id: number;
}

interface Position {
  /** The server or the message whose details are shown. */
  readonly selection?: Selection | undefined;
  readonly run: Run;
  readonly at: number;
  /** Why the last move or link could not be played. */
  readonly problem?: string;
}

export interface RunProps extends Position {
  readonly frame: Frame;
  readonly play: (move: Move) => void;
  readonly seek: (at: number) => void;
  readonly select: (selection: Selection | undefined) => void;
  readonly openScene: (id: string) => void;
}

export function useRun(): RunProps {
  const [position, setPosition] = useState(() => open(location.hash));
  const { run, at, problem } = position;
  useLayoutEffect(() => {
    const follow = ({ newURL }: HashChangeEvent) => setPosition(open(new URL(newURL).hash));
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, []);
  useLayoutEffect(() => {
    // A broken link stays in the address bar, where the user can correct it.
    if (problem !== undefined && at === 0) return undefined;
    const address = formatAddress(run.scene, run.moves.slice(0, at));
    const timer = setTimeout(() => history.replaceState(null, '', address), ADDRESS_DELAY_MS);
    return () => clearTimeout(timer);
  }, [run, at, problem]);
  return {
    ...position,
    frame: run.frames[at]!,
    play: (move) => setPosition((current) => advance(current, move)),
    seek: (to) => setPosition({ run, at: Math.max(0, to), selection: position.selection }),
    select: (selection) => setPosition((current) => ({ ...current, selection })),
    openScene: (id) => {
      setPosition(open(`#${id}`));
      history.pushState(null, '', `#${id}`);
    },
  };
}

function open(fragment: string): Position {
  try {
    const { scene, moves } = parseAddress(fragment);
    return { run: new Run(scene, moves), at: moves.length };
  } catch (error) {
    if (fragment === '') throw error;
    const problem = `This link cannot be replayed. ${reasonOf(error)} The first scene is shown instead.`;
    return { ...open(''), problem };
  }
}

function advance({ run, at, selection }: Position, move: Move): Position {
  try {
    return { run: run.after(at, move), at: at + 1, selection };
  } catch (error) {
    return { run, at, selection, problem: reasonOf(error) };
  }
}

function reasonOf(error: unknown): string {
  return error instanceof MoveError ? error.message : `You have found a bug: ${String(error)}.`;
}
