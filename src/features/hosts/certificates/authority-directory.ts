/**
 * Brings the files of `tls/` into a phase of a rotation of the authority.
 *
 *     phase.json       the latest phase that a node of this directory has applied
 *     ca.pem           the authorities of that phase
 *     ca.key           the key of the authority that is presented
 *     ca-IDX-ID.key    while a rotation is open, the key of each of its authorities
 *
 * Each file is replaced atomically, and in an order after which any crash leaves a directory from
 * which a node can start (N40). Several nodes may share the directory, so the caller must hold its
 * lock for every method that writes.
 */

import { dirname, join } from 'node:path';

import { assertRule } from '../../../core/base/assert.ts';
import { hasCode } from '../../../core/base/errors.ts';
import { presentedIn, trustedIn, type Phase } from '../../../core/store/kv/model/authority.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import type { FileSystem } from '../../../core/base/platform/ports/index.ts';
import { replaceFile } from '../../../core/base/platform/replace-file.ts';
import { pemBlocks, unusable } from './credentials.ts';

const PHASE_FILE = 'phase.json';
/** IDX is the index of the phase in which the key was proposed, or 0 if it is a copy. */
const KEY_FILE = /^ca-(\d+)-([0-9a-f]{64})\.key$/;
/** One name serves all files, so that a crash cannot leave a second copy of a key behind. */
const TEMPORARY_FILE = 'ca.tmp';

/** Whether a rotation has created the file of this name in `tls/`. */
export function isRotationFile(name: string): boolean {
  return name === PHASE_FILE || name === TEMPORARY_FILE || KEY_FILE.test(name);
}

export interface AuthorityDirectoryOptions {
  readonly layout: Pick<ClusterLayout, 'authorityFile' | 'authorityKeyFile'>;
  readonly clusterId: string;
  readonly fileSystem: FileSystem;
  /** The functions of `authority-names.ts`. */
  readonly keyIdOf: (privateKey: string) => string;
  readonly isOwnAuthority: (certificate: string) => boolean;
}

export class AuthorityDirectory {
  readonly path: string;
  readonly #options: AuthorityDirectoryOptions;

  constructor(options: AuthorityDirectoryOptions) {
    this.#options = options;
    this.path = dirname(options.layout.authorityFile);
  }

  /** Undefined if no rotation of this cluster has reached the directory. */
  readPhase(): Phase | undefined {
    const path = join(this.path, PHASE_FILE);
    const text = this.#read(path);
    if (text === undefined) return undefined;
    try {
      const { clusterId, phase } = JSON.parse(text) as { clusterId: string; phase: Phase };
      if (clusterId !== this.#options.clusterId) return undefined;
      if (Number.isSafeInteger(phase.idx) && typeof presentedIn(phase).name === 'string')
        return phase;
    } catch {
      // The error below covers every kind of damage.
    }
    throw unusable(path, 'it is damaged; delete it while the node is connected to its cluster');
  }

  /** The private key of an authority, if the directory has it. */
  keyOf(id: string): string | undefined {
    const { layout, keyIdOf } = this.#options;
    const paths = this.#keyFiles().flatMap((file) => (file.id === id ? file.path : []));
    return [...paths, layout.authorityKeyFile]
      .map((path) => this.#read(path))
      .find((key) => key !== undefined && keyIdOf(key) === id);
  }

  /** Stores a key durably. If `phaseIdx` is that of the current phase, it survives that phase. */
  storeKey(privateKey: string, phaseIdx = 0): void {
    const id = this.#options.keyIdOf(privateKey);
    this.#replace(join(this.path, `ca-${phaseIdx}-${id}.key`), privateKey);
  }

  /**
   * Brings the files into `logged`, or into the recorded phase if that is later, and returns that
   * phase. A restarted node may have applied less than before, and the files never go back (N39).
   * `ca.key` stays as it is while the presented key is missing.
   */
  enter(logged: Phase): Phase {
    const { layout, clusterId, fileSystem, isOwnAuthority } = this.#options;
    // A process may have died between a rename and its sync.
    fileSystem.syncDirectory(this.path);
    const recorded = this.readPhase();
    const phase = recorded !== undefined && recorded.idx >= logged.idx ? recorded : logged;
    assertRule(phase.idx >= (recorded?.idx ?? 0), 'N39', 'the files of tls/ would go back a phase');
    this.#replace(join(this.path, PHASE_FILE), `${JSON.stringify({ clusterId, phase })}\n`);
    const foreign = pemBlocks(this.#read(layout.authorityFile) ?? '', 'CERTIFICATE').filter(
      (certificate) => !isOwnAuthority(certificate),
    );
    const own = trustedIn(phase).map(({ certificate }) => certificate);
    this.#replace(layout.authorityFile, [...own, ...foreign].join(''));
    this.#present(phase);
    this.#deleteKeys(phase);
    return phase;
  }

  #present(phase: Phase): void {
    const { layout, keyIdOf } = this.#options;
    const key = this.keyOf(presentedIn(phase).id);
    const old = this.#read(layout.authorityKeyFile);
    if (key === undefined || key === old) return;
    // `switch --back` needs the key that is being replaced.
    const isNeeded = old !== undefined && trustedIn(phase).some(({ id }) => id === keyIdOf(old));
    if (isNeeded) this.storeKey(old);
    this.#replace(layout.authorityKeyFile, key);
  }

  /** A key that was proposed in this very phase may still become the next authority. */
  #deleteKeys(phase: Phase): void {
    const { fileSystem } = this.#options;
    const needed = phase.next === undefined ? [] : trustedIn(phase).map(({ id }) => id);
    const obsolete = this.#keyFiles().filter(({ id, phaseIdx }) => {
      return phaseIdx < phase.idx && !needed.includes(id);
    });
    for (const path of [...obsolete.map((file) => file.path), join(this.path, TEMPORARY_FILE)]) {
      if (fileSystem.status(path) !== undefined) fileSystem.remove(path);
    }
    fileSystem.syncDirectory(this.path);
  }

  #keyFiles() {
    return this.#options.fileSystem.list(this.path).flatMap((name) => {
      const [, digits, id] = KEY_FILE.exec(name) ?? [];
      return id === undefined ? [] : { id, phaseIdx: Number(digits), path: join(this.path, name) };
    });
  }

  #read(path: string): string | undefined {
    return readText(this.#options.fileSystem, path);
  }

  #replace(path: string, text: string): void {
    replaceText(this.#options.fileSystem, path, text, join(this.path, TEMPORARY_FILE));
  }
}

/** Undefined if the file is missing, also if another process has just removed it. */
export function readText(fileSystem: FileSystem, path: string): string | undefined {
  try {
    return Buffer.from(fileSystem.readFile(path)).toString('latin1');
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    throw error;
  }
}

/** Replaces a file atomically and durably, unless it already has this content. */
export function replaceText(
  fileSystem: FileSystem,
  path: string,
  text: string,
  temporary = `${path}.tmp`,
): void {
  if (readText(fileSystem, path) === text) return;
  replaceFile(fileSystem, path, Buffer.from(text, 'latin1'), { temporary });
}
