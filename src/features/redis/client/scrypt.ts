/** The slow hash of chosen passwords. It runs in Node's thread pool, and not on the event loop. */

import process from 'node:process';

/** These are part of the log's format: other values would need another kind of access change. */
const PARAMETERS = { N: 2 ** 15, r: 8, p: 1, maxmem: 64 * 1_024 * 1_024 };
const HASH_BYTES = 32;

/** Both arguments and the result are in hex. */
export function scrypt(digest: string, salt: string): Promise<string> {
  const crypto = process.getBuiltinModule('node:crypto');
  const [input, saltBytes] = [Buffer.from(digest, 'hex'), Buffer.from(salt, 'hex')];
  return new Promise((resolve, reject) => {
    crypto.scrypt(input, saltBytes, HASH_BYTES, PARAMETERS, (error, hash) => {
      if (error === null) resolve(hash.toString('hex'));
      else reject(error);
    });
  });
}
