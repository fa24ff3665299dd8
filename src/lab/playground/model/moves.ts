/** What the user can do. A scene and a list of moves determine a run completely. */

export type ServerAction =
  | { readonly kind: 'put'; readonly pid: number; readonly key: string; readonly value: string }
  | { readonly kind: 'crash' | 'recover' | 'stall' | 'resume' | 'lead'; readonly pid: number };

export interface LinkAction {
  readonly kind: 'cut' | 'heal';
  readonly links: readonly string[];
}

export interface PacketAction {
  readonly kind: 'drop' | 'hold' | 'release';
  readonly id: number;
}

export type Action = ServerAction | LinkAction | PacketAction | { readonly kind: 'heartbeats' };
export type Move = Action | { readonly kind: 'step' };

export const STEP: Move = { kind: 'step' };

/** These limits bound the time and memory that replaying a link takes. */
export const MAX_STEPS = 2_000;
export const MAX_PUTS = 100;
export const MAX_TEXT_LENGTH = 24;

/** A move or a link that cannot be played. Its message is a sentence for the user. */
export class MoveError extends Error {}

export function demand(condition: boolean, sentence: string): asserts condition {
  if (!condition) throw new MoveError(sentence);
}
