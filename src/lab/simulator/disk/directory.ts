/**
 * The simulated directory tree: the names that a process sees, and the ones that are durable.
 *
 * Every change of a name stays in `changes` until a sync of its directory covers it. A sync covers
 * the changes that were made before it began.
 */

import { SectorFile } from './sectors.ts';

export interface FileNode {
  readonly kind: 'file';
  readonly id: number;
  readonly contents: SectorFile;
  /** The number of names that refer to this file. */
  links: number;
  /** Used to assert that a file has only one write in flight (D14). */
  isBeingWritten: boolean;
}

export interface DirectoryNode {
  readonly kind: 'directory';
  readonly id: number;
  readonly entries: Map<string, Node>;
  /** The entries that survive any power cut. */
  readonly durable: Map<string, Node>;
  changes: NameChange[];
}

export type Node = FileNode | DirectoryNode;

export interface NameChange {
  readonly number: number;
  readonly name: string;
  /** What the name refers to after the change, or undefined if the name was removed. */
  readonly node: Node | undefined;
  /** If this change removes the old name of a rename, the change that added the new name. */
  readonly target: NameChange | undefined;
  /** Whether the change survived. This is set during a power cut. */
  isKept: boolean | undefined;
}

export function fileNode(id: number, contents = new SectorFile()): FileNode {
  return { kind: 'file', id, contents, links: 0, isBeingWritten: false };
}

export function directoryNode(id: number): DirectoryNode {
  return { kind: 'directory', id, entries: new Map(), durable: new Map(), changes: [] };
}

/** Adds, replaces or removes a name. `number` is a disk-wide sequence number of the change. */
export function changeName(
  directory: DirectoryNode,
  number: number,
  change: Pick<NameChange, 'name' | 'node' | 'target'>,
): NameChange {
  const { name, node } = change;
  const before = directory.entries.get(name);
  if (before?.kind === 'file') before.links -= 1;
  if (node?.kind === 'file') node.links += 1;
  setName(directory.entries, name, node);
  const made = { ...change, number, isKept: undefined };
  directory.changes.push(made);
  return made;
}

/**
 * Makes the changes up to `number` durable. A failed directory sync loses nothing: names are
 * journalled, so unlike the pages of a file they are written by the next sync.
 */
export function endDirectorySync(directory: DirectoryNode, number: number): void {
  if (directory.changes.length === 0) return;
  for (const change of directory.changes) {
    if (change.number <= number) setName(directory.durable, change.name, change.node);
  }
  directory.changes = directory.changes.filter((change) => change.number > number);
}

export function setName(names: Map<string, Node>, name: string, node: Node | undefined): void {
  if (node === undefined) names.delete(name);
  else names.set(name, node);
}
