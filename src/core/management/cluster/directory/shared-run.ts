/** Lets a directory find the processes that another one has started on the same data (S17). */

import { attempt } from '../../../base/errors.js';
import { ClusterLayout } from '../../../io/config/cluster-layout.js';
import { parseRunFile } from '../../../io/config/run-file.js';
import { encodeSocketPointer } from '../../../io/config/socket-pointer.js';
import { machine } from '../../../io/platform/machine.js';
import { otherOwnerOf } from '../../../io/platform/node/ownership.js';
import type { ProcessIdentity } from '../../../io/platform/ports/processes.js';
import { ensureDirectory, readIfThere, writeFileAtomically } from './cluster-files.js';
import { identifyCluster } from './cluster-identity.js';
import type { Place } from './find-cluster.js';

export function otherLayoutsOf(place: Place): readonly ClusterLayout[] {
  const { fileSystem } = place;
  const { directories } = identifyCluster(place);
  return directories.map((directory) => new ClusterLayout({ directory, fileSystem }));
}

/** A quick test for choosing between records. The process must be inspected before it gets a signal (S5). */
export function mayBeAlive({ osPid, bootId }: ProcessIdentity): boolean {
  const isThisBoot = bootId === machine.processes.current().bootId;
  return isThisBoot && attempt(() => process.kill(osPid, 0)) === true;
}

/** Points this directory to the sockets of the running nodes, beside which any further node must listen. */
export function shareSockets(place: Place): void {
  const { layout, fileSystem } = place;
  const isRunningIn = (other: ClusterLayout) =>
    layout.pids().some((pid) => {
      const runFile = readIfThere(fileSystem, other.runFile(pid), parseRunFile);
      return runFile !== undefined && mayBeAlive(runFile);
    });
  const running = otherLayoutsOf(place).find(isRunningIn);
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
