/** Reads and creates files of age identities, in the format of `age-keygen`. */

import { stat } from 'node:fs/promises';

import type { Decrypter, Encrypter } from 'age-encryption';

import { OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { decodeLeniently } from '../../../core/base/text/decode.ts';
import { openRawInput, writeOutput } from '../../../core/files/index.ts';
import { chunksOf, type Chunks } from './store.ts';

const MAX_KEY_FILE_BYTES = 65_536;
const IDENTITY = /AGE-SECRET-KEY-(?:PQ-)?1/i;

interface Identities {
  readonly encrypter: Encrypter;
  readonly decrypter: Decrypter;
  /** A decrypter for each single identity, by its public key. */
  readonly byPublicKey: ReadonlyMap<string, Decrypter>;
}

/** Each identity in the file can decrypt what the key encrypts, as with `age -e -i FILE`. */
export class EncryptionKey {
  readonly path: string;
  /** Is told the name of each input that turns out not to be encrypted. */
  onPlain: ((name: string) => void) | undefined;
  #identities: Identities;
  /** Describes the file as it was when a reload last accepted it. */
  #version: string | undefined;

  constructor(path: string, identities: Identities) {
    this.path = path;
    this.#identities = identities;
  }

  get identities(): Identities {
    return this.#identities;
  }

  /**
   * Adopts a changed file, unless that is a pipe or has been removed. Throws OMNIKV_KEY_FILE and keeps
   * the identities if the file is invalid, or has none of them and so could read nothing (Y41).
   */
  async reload(): Promise<void> {
    const { path } = this;
    const status = await stat(path).catch(() => undefined);
    if (status?.isFile() !== true || /^(?:-$|\/dev\/(?:stdin|fd\/))/.test(path)) return;
    const version = `${status.ino} ${status.size} ${status.ctimeMs}`;
    if (version === this.#version) return;
    const next = await readIdentities(path);
    if (!next.byPublicKey.keys().some((key) => this.#identities.byPublicKey.has(key)))
      throw unusable(`${path} has none of the identities in use; put the old one beside the new`);
    [this.#identities, this.#version] = [next, version];
  }
}

/**
 * The key for a source. A function stands for one that the user has not named. It is called only for
 * encrypted data, so a plain source neither needs the key nor is rejected.
 */
export type ReadingKey = EncryptionKey | (() => Promise<EncryptionKey | undefined>);

/** Reads several key files as one key, which decrypts what any of them does. */
export async function readKeyFiles(paths: readonly string[]): Promise<EncryptionKey> {
  const texts = await Promise.all(paths.map(readText));
  return await parseKey(paths.join(' or '), texts.join('\n'));
}

/** Throws OMNIKV_KEY_FILE. No message quotes the file, because any line may be a secret. */
export async function readKeyFile(path: string): Promise<EncryptionKey> {
  if (IDENTITY.test(path)) throw unusable('--key-file takes the name of a file, not the key');
  return new EncryptionKey(path, await readIdentities(path));
}

/** Like `readKeyFile`, for the lines of one. Errors call them `name`. */
export async function parseKey(name: string, text: string): Promise<EncryptionKey> {
  return new EncryptionKey(name, await parseIdentities(name, text));
}

async function readIdentities(path: string): Promise<Identities> {
  return await parseIdentities(path, await readText(path));
}

async function parseIdentities(path: string, text: string): Promise<Identities> {
  const lines = text.split('\n').map((line) => line.trim());
  const isIdentity = (line: string): boolean => line !== '' && !line.startsWith('#');
  if (!lines.some(isIdentity)) throw unusable(`the key file ${path} has no key`);
  const age = await import('age-encryption');
  const [encrypter, decrypter] = [new age.Encrypter(), new age.Decrypter()];
  const byPublicKey = new Map<string, Decrypter>();
  for (const [at, line] of lines.entries()) {
    if (!isIdentity(line)) continue;
    try {
      const [publicKey, single] = [await age.identityToRecipient(line), new age.Decrypter()];
      for (const each of [decrypter, single]) each.addIdentity(line);
      encrypter.addRecipient(publicKey);
      byPublicKey.set(publicKey, single);
    } catch {
      throw unusable(`line ${at + 1} of the key file ${path} ${describeLine(line)}`);
    }
  }
  return { encrypter, decrypter, byPublicKey };
}

/** Writes a new identity to a new file or to standard output (`-`), and returns its public key. */
export async function createKeyFile(path: string): Promise<string> {
  const age = await import('age-encryption');
  // Every version of the age program reads this kind of identity.
  const identity = await age.generateX25519Identity();
  const publicKey = await age.identityToRecipient(identity);
  const text = `# created: ${new Date().toISOString()}\n# public key: ${publicKey}\n${identity}\n`;
  await writeOutput(path, chunksOf(Buffer.from(text)), { isBinary: false });
  return publicKey;
}

async function readText(path: string): Promise<string> {
  let bytes = Buffer.alloc(0);
  try {
    for await (const chunk of openRawInput(path) as Chunks) {
      bytes = Buffer.concat([bytes, chunk]);
      if (bytes.length > MAX_KEY_FILE_BYTES) throw new Error('it is too large to be one');
    }
  } catch (cause) {
    throw unusable(`cannot read the key file ${path}: ${reasonOf(cause)}`);
  }
  return decodeLeniently(bytes);
}

function describeLine(line: string): string {
  if (line.startsWith('age1')) return 'is a public key, but omnikv needs the secret one';
  if (/^(?:age-encryption\.org|-----BEGIN AGE)/.test(line))
    return 'begins an encrypted file; age -d removes the passphrase of a key';
  if (IDENTITY.test(line)) return 'is a key with a missing, extra or mistyped character';
  return 'is not an age identity, which begins with AGE-SECRET-KEY-';
}

function unusable(message: string): OmnikvError {
  return new OmnikvError('OMNIKV_KEY_FILE', message);
}
