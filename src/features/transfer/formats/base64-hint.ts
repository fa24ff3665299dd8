import { isUtf8 } from 'node:buffer';

import type { JsonNode } from './json-parser.ts';

const BASE64 = /^[A-Za-z\d+/]*={0,2}$/;

/**
 * Notices that all values of a JSON file are base64. A file for Consul or etcd that a script wrote
 * has no field that tells it from plain records, and neither has the data of a Kubernetes secret.
 * Decoding unasked would corrupt values that are meant to stay encoded, so this leads to a note.
 */
export class Base64Hint {
  #areAllBase64 = true;
  #isAnyTelling = false;

  get isLikely(): boolean {
    return this.#areAllBase64 && this.#isAnyTelling;
  }

  see(node: JsonNode): void {
    if (!this.#areAllBase64 || node.text === 'null') return;
    // The `base64` command wraps its output.
    const text = node.kind === 'string' ? node.value.replaceAll(/\r?\n/g, '') : undefined;
    this.#areAllBase64 = text !== undefined && text.length % 4 === 0 && BASE64.test(text);
    if (text === undefined || text === '' || this.#isAnyTelling) return;
    // Any word of four letters is base64, but it rarely decodes to text.
    this.#isAnyTelling = /[=+]/.test(text) || isUtf8(Buffer.from(text, 'base64'));
  }
}
