/** Compares the function libraries of a source with those of a cluster, and stores them. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { SHARED, type OwnedLibrary } from '../../../core/store/kv/redis/libraries.ts';
import { HIDDEN } from '../../redis/engine/batch/hidden-commands.ts';
import { nameOfLibrary } from '../../redis/engine/functions/library.ts';
import type { Arguments } from '../../redis/engine/model/command.ts';
import type { Client, SendOptions } from '../../../core/client/index.ts';
import { accepted, runWrites, unitOf, type Exchange } from '../../redis/key-readers/index.ts';
import type { ImportData } from './import-data.ts';

type Source = Pick<ImportData, 'libraries' | 'libraryOwners'>;

const FEATURE = 'the import of function libraries';

/** A library that has the same code on both sides is in none of the lists. */
export async function compareLibraries(
  cluster: Exchange,
  source: Source,
): Promise<Record<'add' | 'replace' | 'remove', OwnedLibrary[]>> {
  const stored = await readLibraries(cluster, source);
  const ids = new Set(source.libraries.map(idOf));
  const changed = source.libraries.filter((each) => stored.get(idOf(each))?.code !== each.code);
  return {
    add: changed.filter((each) => !stored.has(idOf(each))),
    replace: changed.filter((each) => stored.has(idOf(each))),
    remove: [...stored.values()].filter((each) => !ids.has(idOf(each))),
  };
}

/** Returns the cluster's versions of those libraries for which the source has other code. */
export async function findOtherVersions(
  cluster: Exchange,
  source: Source,
): Promise<OwnedLibrary[]> {
  const stored = await readLibraries(cluster, source);
  return source.libraries.flatMap((each) => {
    const found = stored.get(idOf(each));
    return found === undefined || found.code === each.code ? [] : [found];
  });
}

async function readLibraries(
  cluster: Exchange,
  source: Source,
): Promise<Map<ByteString, OwnedLibrary>> {
  const stored = new Map<ByteString, OwnedLibrary>();
  for (const owner of ownersOf(source)) {
    const [answer] = await cluster(0, [HIDDEN.readLibraries.encode([owner])]);
    for (const code of accepted(HIDDEN.readLibraries, answer, FEATURE))
      stored.set(idOf({ owner, code }), { owner, code });
  }
  return stored;
}

/** The libraries of one owner are stored in one transaction, which begins with `before`. */
export async function storeLibraries(
  client: Pick<Client, 'sender'>,
  source: Source,
  options: SendOptions,
  before: readonly Arguments[] = [],
): Promise<void> {
  for (const owner of ownersOf(source)) {
    const codes = source.libraries.filter((each) => each.owner === owner).map(({ code }) => code);
    const unit = unitOf(0, [...before, HIDDEN.storeLibraries.encode([owner, ...codes])], true);
    for (const answer of (await runWrites(client, [unit], options)).flat())
      accepted(HIDDEN.storeLibraries, answer, FEATURE);
  }
}

export function describeLibraries(libraries: readonly OwnedLibrary[]): string {
  const names = libraries.map(({ owner, code }) => {
    const user = /^[\w.-]+/.exec(owner)?.[0] ?? 'a gateway';
    return nameOfLibrary(code) + (owner === SHARED ? '' : ` (private to ${user})`);
  });
  return `the function ${names.length === 1 ? 'library' : 'libraries'} ${names.join(', ')}`;
}

function ownersOf({ libraries, libraryOwners = [] }: Source): Set<ByteString> {
  return new Set([...libraryOwners, ...libraries.map(({ owner }) => owner)]);
}

function idOf({ owner, code }: OwnedLibrary): ByteString {
  return `${nameOfLibrary(code)} ${owner}`;
}
