/** The page's HTTP client for the dashboard server. */

import type {
  KeyListing,
  KeyPage,
  KeyPageQuery,
  KeyQuery,
  OverviewFigures,
  PrefixTree,
} from '../../dashboard/key-listing.ts';
import type {
  ActionRecord,
  ActionRequest,
  ErrorResponse,
  RunResponse,
  UpdatesResponse,
  WritersRequest,
} from '../../dashboard/api-types.ts';

/**
 * A link has no token, and a new tab has no session storage. The tabs therefore share the key that is
 * derived from the token, which is worthless once this run of the dashboard has ended.
 */
const SHARED_KEY = 'omnikv.key';

/** The routes that read the cluster's data. */
export interface Reads {
  keys: { query: KeyQuery; answer: KeyListing };
  key: { query: KeyPageQuery; answer: KeyPage | null };
  tree: { query: { toggled: readonly string[] }; answer: PrefixTree };
  overview: { query: object; answer: OverviewFigures };
}

/** An error response from the server. A network failure is the browser's `TypeError` instead. */
export class ResponseError extends Error {
  readonly status: number;

  constructor(status: number, { message, hint }: ErrorResponse['error']) {
    super(hint === undefined ? message : `${message}; ${hint}`);
    this.name = 'ResponseError';
    this.status = status;
  }
}

export class Server {
  /** Undefined in a tab that a link has opened, which uses the key of another tab. */
  readonly #token: string | undefined;
  /**
   * The credential for the current run (one start of the server), derived from the access token.
   */
  #key: Promise<string> | undefined;

  constructor(token: string | undefined) {
    this.#token = token;
  }

  /**
   * Waits for the updates (the cluster's state at each poll) that are newer than update number
   * `after`. The numbers restart with each run of the server.
   */
  async updates(run: string, after: number): Promise<UpdatesResponse> {
    const query = new URLSearchParams({ run, after: String(after) });
    const response = await this.#ask(`/api/scenes?${query.toString()}`);
    return (await response.json()) as UpdatesResponse;
  }

  /** Rejects unless the server accepts the token. */
  async checkAccess(): Promise<void> {
    await this.#ask('/api/access');
  }

  /** Runs a command, and resolves when it has exited. */
  async action(request: ActionRequest): Promise<ActionRecord> {
    const response = await this.#ask('/api/deeds', request);
    return (await response.json()) as ActionRecord;
  }

  async read<Route extends keyof Reads>(route: Route, query: Reads[Route]['query']) {
    const response = await this.#ask(`/api/${route}`, query);
    return (await response.json()) as Reads[Route]['answer'];
  }

  async writers(request: WritersRequest): Promise<void> {
    await this.#ask('/api/writers', request);
  }

  /** Downloads a test file that replays the actions. */
  async test(): Promise<{ readonly name: string; readonly text: string }> {
    const response = await this.#ask('/api/test');
    const disposition = response.headers.get('content-disposition') ?? '';
    const [, name = 'omnikv.test.ts'] = /filename="?([\w.-]+)/.exec(disposition) ?? [];
    return { name, text: await response.text() };
  }

  async #ask(path: string, body?: object): Promise<Response> {
    const hadKey = this.#key !== undefined;
    const response = await this.#send(path, body);
    if (response.ok) {
      if (!hadKey) void this.#key?.then((key) => localStorage.setItem(SHARED_KEY, key));
      return response;
    }
    if (response.status === 403) {
      this.#key = undefined;
      // The server may have restarted, so retry once with a new key.
      if (hadKey) return await this.#ask(path, body);
    }
    const answer = (await response.json().catch(() => undefined)) as ErrorResponse | undefined;
    const unknown = { id: '', message: `the dashboard responded with status ${response.status}` };
    throw new ResponseError(response.status, answer?.error ?? unknown);
  }

  async #send(path: string, body: object | undefined): Promise<Response> {
    this.#key ??=
      this.#token === undefined
        ? Promise.resolve(localStorage.getItem(SHARED_KEY) ?? '')
        : keyOf(this.#token);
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

/**
 * Derives the key to send in place of the token, because another process may own the port by now
 * and must not learn the token.
 */
async function keyOf(token: string): Promise<string> {
  const response = await fetch('/api/run');
  const { run } = (await response.json()) as RunResponse;
  const encode = (text: string) => new TextEncoder().encode(text);
  const algorithm = { name: 'HMAC', hash: 'SHA-256' };
  const secret = await crypto.subtle.importKey('raw', encode(token), algorithm, false, ['sign']);
  const signed = new Uint8Array(await crypto.subtle.sign('HMAC', secret, encode(run)));
  const base64 = btoa(String.fromCharCode(...signed));
  return base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}
