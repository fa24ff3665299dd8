/** Turns advice into the text for one audience. */

import { actionsOf, type Action, type Advice } from './actions.ts';
import { SHELL, type Audience } from './audience.ts';
import type { Line } from './command-lines.ts';
import { layOut, linesOf } from './renderings.ts';
import { isPossible } from './retry.ts';

/** The text has several lines if anything follows a command. */
export function renderAdvice(advice: Advice, audience: Audience = SHELL): string {
  return layOut(advice, audience)
    .map(({ text }) => text)
    .join('\n');
}

export function renderAll(advice: readonly Advice[], audience: Audience = SHELL): string[] {
  return applicable(advice, audience).map((item) => renderAdvice(item, audience));
}

/** The lines that follow an error or a finding. */
export function renderSuggestions(advice: readonly Advice[], audience: Audience): string[] {
  return applicable(advice, audience).flatMap((item) =>
    layOut(item, audience).map(({ text }, at) => `${at === 0 ? '  try:' : '      '} ${text}`),
  );
}

/** Two actions can be the same command for an audience, which then gets it once. */
function applicable(advice: readonly Advice[], audience: Audience): Advice[] {
  const possible = advice.filter((item) =>
    actionsOf(item).every((action) => isPossible(action, audience)),
  );
  return [...new Map(possible.map((item) => [renderAdvice(item, audience), item])).values()];
}

/** Renders actions for a reader who runs them one line at a time. */
export function renderLines(actions: readonly Action[], audience: Audience): readonly Line[] {
  return actions.flatMap((action) => linesOf(action, audience));
}
