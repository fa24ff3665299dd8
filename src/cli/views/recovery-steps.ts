/** Words the steps of a recovery, which `why` prints and lists in its JSON. This module is pure. */

import {
  renderAdvice,
  renderLines,
  type Action,
  type Advice,
  type Audience,
} from '../../core/base/advice/index.js';

export interface RecoveryStep {
  readonly text: Advice;
  readonly actions?: readonly Action[];
}

export interface RenderedStep {
  readonly text: string;
  readonly commands?: readonly string[];
}

/** A step is split wherever its commands move to another host, so that each part names its own. */
export function renderSteps(steps: readonly RecoveryStep[], audience: Audience): RenderedStep[] {
  return steps.flatMap(({ text, actions = [] }) => {
    const parts: { text: string; commands?: string[] }[] = [{ text: renderAdvice(text, audience) }];
    let current: string | undefined;
    for (const line of renderLines(actions, audience)) {
      const place = capitalized(line.place ?? 'on this host');
      if (line.isProse === true) parts.push({ text: `${place}, ${line.text}.` });
      else {
        if (line.place !== current) parts.push({ text: `${place}:` });
        (parts.at(-1)!.commands ??= []).push(line.text);
      }
      current = line.place;
    }
    return parts;
  });
}

function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
