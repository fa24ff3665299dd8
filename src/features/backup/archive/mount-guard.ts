/**
 * Keeps an archiver from beginning a new archive under the mount point of a disk that is absent.
 *
 * To the archiver, the missing disk is an outage of the store: it reports the problem, the nodes keep
 * their log, and the same history continues after the mount. The guard remembers a mount point and
 * not a device number, because that number can change with each mount.
 */

import { realpath, stat } from 'node:fs/promises';
import { dirname } from 'node:path';

import { advice, omnikv, renderAdvice } from '../../../core/base/advice/index.ts';
import { hasCode } from '../../../core/base/errors.ts';
import { readMountPoints, storeMountPoint } from '../cluster/backup-disks.ts';
import type { ClusterLocation } from '../../../core/cluster/directory/cluster-handle.ts';
import { storeError } from '../object-store/directory-store.ts';
import { isBucketUrl } from '../object-store/index.ts';
import { StoreError, type ObjectStore } from '../object-store/store.ts';
import { isOnNodesDisk } from './shared-disk.ts';

interface Disk {
  readonly device: number;
  readonly mountPoint: string;
  /** False for the root file system, and for that of the nodes. */
  readonly isSeparate: boolean;
}

export function mountGuardFor(cluster: ClusterLocation, location: string): MountGuard | undefined {
  return isBucketUrl(location) ? undefined : new MountGuard(cluster, location);
}

export class MountGuard {
  readonly #cluster: ClusterLocation;
  readonly #location: string;
  #disk: Disk | undefined;
  /** The mount point while the file lacks it, as on a full disk or without a cluster directory. */
  #unsaved: string | undefined;

  constructor(cluster: ClusterLocation, location: string) {
    this.#cluster = cluster;
    this.#location = location;
  }

  /**
   * Throws a `StoreError` while the archive's disk is absent. A trial records no disk: it may see other
   * mounts than the running archiver, which would then wait for a disk that it never had.
   */
  async check({ isTrial = false } = {}): Promise<void> {
    // A write would create the deleted directory again. The archiver's next turn uses the link's target.
    if ((this.#cluster.layout?.survivingPath(this.#location) ?? this.#location) !== this.#location)
      throw new StoreError('unavailable', `the link to ${this.#location} was removed`);
    const { mountPoint, isSeparate } = await this.#findDisk().catch((error: unknown) => {
      throw storeError(`listing ${this.#location}`, error);
    });
    const expected = this.#unsaved ?? this.#recorded();
    // An unmounted disk can also uncover a third file system, such as /run under /run/media/disk.
    const isUncovered = !isSeparate || expected?.startsWith(`${mountPoint}/`) === true;
    // An archive in the uncovered place proves no move: release 0.8.0 may have begun it there.
    if (expected !== undefined && expected !== mountPoint && isUncovered)
      throw this.#unmounted(expected);
    if (isTrial) return;
    const current = isSeparate ? mountPoint : undefined;
    if (current !== expected || this.#unsaved !== undefined) this.#record(current);
  }

  /**
   * Reads are checked too, or the objects on an absent disk would count as lost. A second check follows
   * each call, because an object that was written just after an unmount must not count as archived.
   */
  protect(store: ObjectStore): ObjectStore {
    const check = (): Promise<void> => this.check();
    const checked = <T>(call: () => Promise<T>): Promise<T> =>
      check().then(() => call().finally(check));
    return {
      location: store.location,
      kind: store.kind,
      put: (name, content, options) => checked(() => store.put(name, content, options)),
      list: (options) => checked(() => store.list(options)),
      scan: (visit, options) => checked(() => store.scan(visit, options)),
      delete: (name, options) => checked(() => store.delete(name, options)),
      async *get(name, options) {
        await check();
        try {
          yield* store.get(name, options);
        } finally {
          await check();
        }
      },
    };
  }

  async #findDisk(): Promise<Disk> {
    const { path, device } = await nearestExisting(this.#location);
    if (device === this.#disk?.device) return this.#disk;
    let mountPoint = await realpath(path);
    while (mountPoint !== '/' && (await stat(dirname(mountPoint))).dev === device)
      mountPoint = dirname(mountPoint);
    const isSeparate =
      device !== (await stat('/')).dev && isOnNodesDisk(this.#cluster, path) !== true;
    return (this.#disk = { device, mountPoint, isSeparate });
  }

  #recorded(): string | undefined {
    const { layout } = this.#cluster;
    try {
      return layout && readMountPoints(layout).get(this.#location);
    } catch {
      // The backup must go on while the nodes' disk fails.
      return undefined;
    }
  }

  #record(mountPoint: string | undefined): void {
    const { layout, features } = this.#cluster;
    this.#unsaved = mountPoint;
    if (layout === undefined) return;
    try {
      storeMountPoint({ layout, features }, this.#location, mountPoint);
      this.#unsaved = undefined;
    } catch {
      // The next check tries again.
    }
  }

  /** The nodes pass on only the message, so it includes the advice. */
  #unmounted(mountPoint: string): StoreError {
    const { layout } = this.#cluster;
    const accept =
      layout === undefined || this.#unsaved !== undefined
        ? 'restart the archiver'
        : omnikv`backup ${this.#location} --accept-disk --dir ${layout.directory}`;
    const text = advice`the archive's disk is not mounted at ${mountPoint}. Mount it, or keep the archive on the disk that is there now: ${accept}`;
    return new StoreError('unavailable', renderAdvice(text));
  }
}

async function nearestExisting(path: string): Promise<{ path: string; device: number }> {
  try {
    return { path, device: (await stat(path)).dev };
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
    return await nearestExisting(dirname(path));
  }
}
