/**
 * The page's side of the wire: each call answers at once, or says in the words of the command line why
 * not.
 */

import type {
  Deed,
  DeedRequest,
  ErrorAnswer,
  RunAnswer,
  ScenesAnswer,
  WritersRequest,
} from '../core/dashboard/scene.js';

/** The server answered, and refused. No contact at all is the browser's own `TypeError`. */
export class RefusedError extends Error {
  readonly status: number;

  constructor(status: number, { message, hint }: ErrorAnswer['error']) {
    super(hint === undefined ? message : `${message}; ${hint}`);
    this.name = 'RefusedError';
    this.status = status;
  }
}

export class Server {
  readonly #token: string;
  /** For this run of the command. */
  #key: Promise<string> | undefined;

  constructor(token: string) {
    this.#token = token;
  }

  /** Everything newer than scene `after` of this run of the command. */
  async scenes(run: string, after: number): Promise<ScenesAnswer> {
    const query = new URLSearchParams({ run, after: String(after) });
    const response = await this.#ask(`/api/scenes?${query.toString()}`);
    return (await response.json()) as ScenesAnswer;
  }

  /** Ends when the command has ended. */
  async deed(request: DeedRequest): Promise<Deed> {
    const response = await this.#ask('/api/deeds', request);
    return (await response.json()) as Deed;
  }

  async writers(request: WritersRequest): Promise<void> {
    await this.#ask('/api/writers', request);
  }

  /** A file for `omnikv/testing`. */
  async test(): Promise<{ readonly name: string; readonly text: string }> {
    const response = await this.#ask('/api/test');
    const disposition = response.headers.get('content-disposition') ?? '';
    const [, name = 'omnikv.test.ts'] = /filename="?([\w.-]+)/.exec(disposition) ?? [];
    return { name, text: await response.text() };
  }

  async #ask(path: string, body?: object): Promise<Response> {
    const hadKey = this.#key !== undefined;
    const response = await this.#send(path, body);
    if (response.ok) return response;
    if (response.status === 403) {
      this.#key = undefined;
      // The command may run anew.
      if (hadKey) return await this.#ask(path, body);
    }
    const answer = (await response.json().catch(() => undefined)) as ErrorAnswer | undefined;
    const unknown = { id: '', message: `the command answered with status ${response.status}` };
    throw new RefusedError(response.status, answer?.error ?? unknown);
  }

  async #send(path: string, body: object | undefined): Promise<Response> {
    this.#key ??= keyOf(this.#token);
    try {
      const headers = new Headers({ authorization: `Bearer ${await this.#key}` });
      if (body !== undefined) headers.set('content-type', 'application/json');
      const sent = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
      return await fetch(path, { ...sent, headers });
    } catch (error) {
      this.#key = undefined;
      throw error;
    }
  }
}

/** Whoever answers at this port is not told the token: it may be somebody else by now. */
async function keyOf(token: string): Promise<string> {
  const response = await fetch('/api/run');
  const { run } = (await response.json()) as RunAnswer;
  const encode = (text: string) => new TextEncoder().encode(text);
  const algorithm = { name: 'HMAC', hash: 'SHA-256' };
  const secret = await crypto.subtle.importKey('raw', encode(token), algorithm, false, ['sign']);
  const signed = new Uint8Array(await crypto.subtle.sign('HMAC', secret, encode(run)));
  const base64 = btoa(String.fromCharCode(...signed));
  return base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}
