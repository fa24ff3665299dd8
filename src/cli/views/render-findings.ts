/** Shows a finding at length: its details or else its sentence, and then its actions. */

import {
  joinAdvice,
  renderSuggestions,
  type Advice,
  type Audience,
} from '../../core/base/advice/index.ts';
import { printable } from '../../core/base/text.ts';
import type { Output } from '../terminal/output.ts';

interface ShownFinding {
  readonly sentence: string;
  readonly details?: readonly string[];
  readonly actions?: readonly Advice[];
}

/** A line with a command is never wrapped, because it could then not be pasted. */
export type ShownLine = string | { readonly command: string };

export function textOfLine(line: ShownLine): string {
  return typeof line === 'string' ? line : line.command;
}

function textOf({ sentence, details = [] }: ShownFinding): readonly string[] {
  return details.length > 0 ? details : [sentence];
}

function actionLines({ actions = [] }: ShownFinding, audience: Audience): string[] {
  return renderSuggestions(actions, audience);
}

export function findingLines(finding: ShownFinding, audience: Audience): ShownLine[] {
  const commands = actionLines(finding, audience).map((line) => ({ command: printable(line) }));
  return [...textOf(finding).map(printable), ...commands];
}

/** Under --json, each note must make sense on its own, so it ends with the actions. */
export function noteFinding(output: Output, finding: ShownFinding): void {
  const { actions = [] } = finding;
  for (const text of textOf(finding))
    output.note(output.isJson ? joinAdvice([text, ...actions], '; ') : text);
  if (output.isJson) return;
  for (const line of actionLines(finding, output.audience)) output.note(line, { isCommand: true });
}
