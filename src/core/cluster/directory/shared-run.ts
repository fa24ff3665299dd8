/** Lets a directory find the processes that another one has started on the same data (S17). */

import { attempt } from '../../base/errors.ts';
import { ClusterLayout } from '../../config/cluster-layout.ts';
import { encodeSocketPointer } from '../../config/socket-pointer.ts';
import { otherOwnerOf } from '../../base/platform/node/ownership.ts';
import { ensureDirectory, writeFileAtomically } from './cluster-files.ts';
import { identifyCluster, liveRunFiles } from './cluster-identity.ts';
import type { Place } from './cluster-handle.ts';

export function otherLayoutsOf(place: Place): readonly ClusterLayout[] {
  const { fileSystem } = place;
  const { directories } = identifyCluster(place);
  return directories.map((directory) => new ClusterLayout({ directory, fileSystem }));
}

/** Points this directory to the sockets of the running nodes, beside which any further node must listen. */
export function shareSockets(place: Place): void {
  const running = otherLayoutsOf(place).find(
    (layout) => liveRunFiles({ ...place, layout }).length > 0,
  );
  if (running !== undefined) pointTo(place, running);
}

/** Points the other directories, and any companion that they have started, to the sockets of this one. */
export function announceSockets(place: Place): void {
  for (const layout of otherLayoutsOf(place))
    attempt(() => pointTo({ ...place, layout }, place.layout));
}

function pointTo(
  { layout, fileSystem }: Place,
  { socketDirectory: directory }: ClusterLayout,
): void {
  const identityOf = (path: string) => fileSystem.status(path)?.identity;
  if (identityOf(directory) === attempt(() => identityOf(layout.socketDirectory))) return;
  if (otherOwnerOf(layout, layout.pids()) !== undefined) return;
  ensureDirectory(fileSystem, layout.runDirectory);
  const pointer = encodeSocketPointer({ directory, owner: layout.identity });
  writeFileAtomically(fileSystem, layout.socketPointerFile, pointer);
}
