/** Turns advice into the text for one audience. */

import { actionsOf, partsOf, type Action, type Advice } from './actions.js';
import { SHELL, type Audience } from './audience.js';
import type { Line } from './command-lines.js';
import { inline, linesOf } from './renderings.js';
import { isPossible } from './retry.js';

/** An action on its own begins with its place, so that the rest of the line can be pasted. */
export function renderAdvice(advice: Advice, audience: Audience = SHELL): string {
  if (typeof advice === 'object' && advice.kind !== 'sentence') {
    const [line, ...others] = linesOf(advice, audience);
    if (line?.place !== undefined && others.length === 0) return `${line.place}: ${line.text}`;
  }
  return partsOf(advice)
    .map((part) => (typeof part === 'string' ? part : inline(part, audience)))
    .join('');
}

/** Two actions can be the same command for an audience, which then gets it once. */
export function renderAll(advice: readonly Advice[], audience: Audience = SHELL): string[] {
  const possible = advice.filter((item) =>
    actionsOf(item).every((action) => isPossible(action, audience)),
  );
  return [...new Set(possible.map((item) => renderAdvice(item, audience)))];
}

/** Renders actions for a reader who runs them one line at a time. */
export function renderLines(actions: readonly Action[], audience: Audience): readonly Line[] {
  return actions.flatMap((action) => linesOf(action, audience));
}
