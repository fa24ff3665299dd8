/** A run as the fragment of a URL: `#election/12/put:2:key:5/3` has 12 steps, a put and 3 steps. */

import { demand, MAX_STEPS, MoveError, STEP, type Action, type Move } from './moves.ts';
import { SCENES, type Scene } from './scenes.ts';

/** This is above the length of every run that the page can record. */
const MAX_ADDRESS_LENGTH = 100_000;
const MAX_QUOTED_LENGTH = 30;

export function formatAddress(scene: Scene, moves: readonly Move[]): string {
  const parts: (string | number)[] = [scene.id];
  for (const move of moves) {
    const last = parts.at(-1);
    if (move.kind !== 'step') parts.push([move.kind, ...argumentsOf(move)].join(':'));
    else if (typeof last === 'number') parts[parts.length - 1] = last + 1;
    else parts.push(1);
  }
  return `#${parts.join('/')}`;
}

function argumentsOf(action: Action): readonly (string | number)[] {
  if (action.kind === 'put')
    return [action.pid, ...[action.key, action.value].map(encodeURIComponent)];
  if ('links' in action) return action.links;
  if ('pid' in action) return [action.pid];
  return 'id' in action ? [action.id] : [];
}

/** Throws a MoveError. Whether each move is possible shows only when it is played. */
export function parseAddress(fragment: string): { scene: Scene; moves: Move[] } {
  demand(
    fragment.length <= MAX_ADDRESS_LENGTH,
    `It has more than ${MAX_ADDRESS_LENGTH} characters.`,
  );
  const [id, ...parts] = fragment
    .slice(1)
    .split('/')
    .filter((part) => part !== '');
  const scene = SCENES.find((each) => id === undefined || each.id === id);
  demand(scene !== undefined, `There is no scene ${quote(id ?? '')}.`);
  const moves: Move[] = [];
  for (const part of parts) {
    const [move, count] = /^\d+$/.test(part) ? [STEP, Number(part)] : [parseAction(part), 1];
    demand(moves.length + count <= MAX_STEPS, `It has more than ${MAX_STEPS} steps.`);
    moves.push(...new Array<Move>(count).fill(move));
  }
  return { scene, moves };
}

function parseAction(part: string): Action {
  const [kind = '', ...words] = part.split(':');
  const number = Number(words[0]);
  const is = <Kind extends string>(name: string, kinds: Kind[], rest: RegExp): name is Kind =>
    kinds.includes(name as Kind) && rest.test(part.slice(name.length));
  if (is(kind, ['heartbeats'], /^$/)) return { kind };
  if (is(kind, ['cut', 'heal'], /^(:\d-\d){1,10}$/)) return { kind, links: words };
  if (is(kind, ['drop', 'hold', 'release'], /^:\d{1,9}$/)) return { kind, id: number };
  if (is(kind, ['crash', 'recover', 'stall', 'resume', 'lead'], /^:\d$/))
    return { kind, pid: number };
  demand(is(kind, ['put'], /^:\d:[^:]*:[^:]*$/), `${quote(part)} is not an action.`);
  return { kind, pid: number, key: decode(words[1]!), value: decode(words[2]!) };
}

function decode(word: string): string {
  try {
    return decodeURIComponent(word);
  } catch {
    throw new MoveError(`${quote(word)} has a broken % escape.`);
  }
}

function quote(text: string): string {
  return `“${text.slice(0, MAX_QUOTED_LENGTH)}${text.length > MAX_QUOTED_LENGTH ? '…' : ''}”`;
}
