/** The disk of one host in the model of a rotation. A process can die before any change to it. */

import { dirname } from 'node:path';

import type { FileHandle, FileSystem } from '../../../../src/core/base/platform/ports/index.ts';
import type { Prng } from '../../../../src/lab/simulator/base/prng.ts';

interface File {
  text: string;
  syncedText: string;
}

export class ModelHost {
  #names = new Map<string, File>();
  #syncedNames = new Map<string, File>();

  read(path: string): string | undefined {
    return this.#names.get(path)?.text;
  }

  readSynced(path: string): string | undefined {
    return this.#syncedNames.get(path)?.syncedText;
  }

  texts(): readonly string[] {
    return Array.from(this.#names.values(), ({ text }) => text);
  }

  install(path: string, text: string): void {
    const file = { text, syncedText: text };
    this.#names.set(path, file);
    this.#syncedNames.set(path, file);
  }

  /** Each name and each content that was not synced is kept or lost, independently of the others. */
  cutPower(random: Prng): void {
    const left = new Map<string, File>();
    for (const path of new Set([...this.#names.keys(), ...this.#syncedNames.keys()])) {
      const file = (random.chance(0.5) ? this.#names : this.#syncedNames).get(path);
      if (file === undefined) continue;
      const text = random.chance(0.5) ? file.text : file.syncedText;
      left.set(path, { text, syncedText: text });
    }
    this.#names = left;
    this.#syncedNames = new Map(left);
  }

  /** The file system of one process. `beforeChange` throws if the process dies or the disk fails. */
  fileSystem(beforeChange: () => void): FileSystem {
    const existing = (path: string): File => {
      const file = this.#names.get(path);
      if (file === undefined) throw Object.assign(new Error(path), { code: 'ENOENT' });
      return file;
    };
    const calls: Partial<FileSystem> = {
      status: (path) => {
        if (!this.#names.has(path)) return undefined;
        return { kind: 'file', sizeBytes: 0, mode: 0o600, identity: path };
      },
      list: (directory) => this.#namesIn(directory).map((path) => path.slice(directory.length + 1)),
      readFile: (path) => Buffer.from(existing(path).text),
      open: (path) => {
        beforeChange();
        const file = { text: '', syncedText: '' };
        this.#names.set(path, file);
        return handleOf(file, beforeChange);
      },
      rename: (from, to) => {
        beforeChange();
        const file = existing(from);
        this.#names.delete(from);
        this.#names.set(to, file);
      },
      remove: (path) => {
        beforeChange();
        this.#names.delete(path);
      },
      syncDirectory: (directory) => {
        beforeChange();
        for (const path of this.#syncedNames.keys())
          if (dirname(path) === directory) this.#syncedNames.delete(path);
        for (const path of this.#namesIn(directory)) this.#syncedNames.set(path, existing(path));
      },
    };
    return calls as FileSystem;
  }

  #namesIn(directory: string): string[] {
    return [...this.#names.keys()].filter((path) => dirname(path) === directory);
  }
}

function handleOf(file: File, beforeChange: () => void): FileHandle {
  const calls: Partial<FileHandle> = {
    writeSync: (bytes) => {
      beforeChange();
      file.text = Buffer.from(bytes).toString();
    },
    syncNow: () => {
      beforeChange();
      file.syncedText = file.text;
    },
    close: () => undefined,
  };
  return calls as FileHandle;
}
