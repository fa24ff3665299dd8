/**
 * The commands that Redis would have executed on arrival, but that still wait for the leader here.
 * Their clients do not wait for a reply, so a command on another connection could overtake them (G67).
 *
 * Each such command has *subjects*, such as its channels. A later command looks up its own subjects,
 * and waits only for the commands that had arrived before it.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Unit } from '../../engine/batch/batch.ts';
import type { TopicKind } from '../../engine/commands/pubsub.ts';
import { findCommand } from '../../engine/commands/table.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { Glob } from '../../engine/model/glob.ts';
import { keysOf } from '../description/key-specs.ts';

/** A pattern concerns every channel that shares this many bytes of its literal beginning. */
const PATTERN_PREFIX_BYTES = 16;
const ALL_TOPICS = 'topics';

export class Precedence {
  readonly onLeft: () => void;
  /** The tickets of the unfinished commands for each subject, oldest first. */
  readonly #tickets = new Map<string, Set<number>>();
  #lastTicket = 0;

  /** `onLeft` is called whenever a command has finished. */
  constructor(onLeft: () => void) {
    this.onLeft = onLeft;
  }

  get isEmpty(): boolean {
    return this.#tickets.size === 0;
  }

  /** Notes a command, and returns the function to call when it has finished. */
  enter(subjects: readonly string[]): () => void {
    const ticket = ++this.#lastTicket;
    for (const subject of subjects) {
      this.#tickets.getOrInsertComputed(subject, () => new Set()).add(ticket);
    }
    return () => {
      for (const subject of subjects) {
        const tickets = this.#tickets.get(subject);
        if (tickets?.delete(ticket) === true && tickets.size === 0) this.#tickets.delete(subject);
      }
      this.onLeft();
    };
  }

  /**
   * Returns undefined if no command with one of these subjects is unfinished. Otherwise it returns a
   * test of whether those commands have finished, which ignores all that enter later.
   */
  find(subjects: readonly string[]): (() => boolean) | undefined {
    const named = subjects.filter((subject) => this.#tickets.has(subject));
    if (named.length === 0) return undefined;
    const lastTicket = this.#lastTicket;
    return () =>
      named.every((subject) => {
        const [oldest = Infinity] = this.#tickets.get(subject) ?? [];
        return oldest > lastTicket;
      });
  }
}

/** The subjects of a command that changes the numbers of subscribers of these topics. */
export function subjectsOfTopics(kind: TopicKind, names: Iterable<ByteString>): string[] {
  const subjects = [ALL_TOPICS];
  for (const name of names) {
    const shown = kind === 'pattern' ? prefixOf(name) : name;
    subjects.push(`${kind} ${shown}`);
  }
  return subjects;
}

/** An escaped byte takes two bytes of a pattern. */
function prefixOf(pattern: ByteString): ByteString {
  return new Glob(pattern.slice(0, 2 * PATTERN_PREFIX_BYTES)).prefix.slice(0, PATTERN_PREFIX_BYTES);
}

/** The subjects of the topics whose subscribers these units count. Those of scripts are unknown. */
export function countedSubjects(units: readonly Unit[]): string[] {
  const subjects = new Set<string>();
  for (const [name, channel = ''] of units.flatMap(({ commands }) => commands)) {
    const command = findCommand(name!);
    if (command?.countsSubscribers !== true) continue;
    if (command.access === 'read') subjects.add(ALL_TOPICS);
    else if (command.name === 'spublish') subjects.add(`shard ${channel}`);
    else {
      subjects.add(`channel ${channel}`);
      for (let length = Math.min(channel.length, PATTERN_PREFIX_BYTES); length >= 0; length--) {
        subjects.add(`pattern ${channel.slice(0, length)}`);
      }
    }
  }
  return [...subjects];
}

/** The subjects of a blocking read that waits for the entries after the current end of its streams. */
export function subjectsOfTail({ db, commands }: Unit): string[] {
  const args = commands[0]!;
  return args.includes('$') ? subjectsOfKeys(db, args) : [];
}

/** The subjects of the keys that these units may write. */
export function writtenSubjects(units: readonly Unit[]): string[] {
  return units.flatMap(({ db, commands }) =>
    commands.flatMap((args) =>
      findCommand(args[0]!)?.access === 'read' ? [] : subjectsOfKeys(db, args),
    ),
  );
}

function subjectsOfKeys(db: number, args: Arguments): string[] {
  const command = findCommand(args[0]!);
  return (command && keysOf(command, args))?.map((key) => `${db} ${key}`) ?? [];
}
