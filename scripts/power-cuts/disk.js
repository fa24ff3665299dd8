/**
 * A file system on a loop device whose power can be cut.
 *
 * The device's image is a file on XFS, which can clone a file at one instant. The clone lacks what was
 * only in the page cache of the mounted file system. It has everything that reached the device,
 * so a missing flush of a drive's cache goes unnoticed.
 */

import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { $ } from 'execa';

/** Both images are sparse. The outer one has space for the disk and its clone. */
const DISK_SIZE = '4G';
const OUTER_SIZE = '10G';

async function format(image, size, fileSystem) {
  await $`truncate --size ${size} ${image}`;
  await $`${`mkfs.${fileSystem}`} -q ${image}`;
}

/** Mounts XFS over the empty `directory`. Its image has no name, so unmounting frees its space. */
export async function mountCloningFileSystem(directory) {
  const image = join(directory, 'outer.img');
  await format(image, OUTER_SIZE, 'xfs');
  // The working directory still leads to the image after the mount has covered its path.
  process.chdir(directory);
  await $`mount -o loop ${image} ${directory}`;
  rmSync('outer.img');
  process.chdir('/');
}

export class Disk {
  #image;
  #mountPoint;

  /** `folder` is on the file system of `mountCloningFileSystem`. */
  constructor(folder, mountPoint) {
    this.#image = join(folder, 'disk.img');
    this.#mountPoint = mountPoint;
  }

  async create(fileSystem) {
    await format(this.#image, DISK_SIZE, fileSystem);
    await this.#mount();
  }

  /** Records what a power cut at this moment would leave. */
  async cut() {
    await $`cp --reflink=always ${this.#image} ${this.#image}.cut`;
  }

  /** Mounts what the cut has left, so that the file system recovers as it does after a boot. */
  async reboot() {
    await $`umount ${this.#mountPoint}`;
    renameSync(`${this.#image}.cut`, this.#image);
    await this.#mount();
  }

  async #mount() {
    await $`mount -o loop ${this.#image} ${this.#mountPoint}`;
  }
}
