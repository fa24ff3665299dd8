/**
 * Serves the built page and synthetic responses as the dashboard's server would, so that the page
 * can be tested in a browser without a cluster. Records what the page sends.
 */

import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

import { keyOf, RUN_PATH, TOKEN_PATH } from '../../src/lab/dashboard/guard.ts';
import type { KeyPage } from '../../src/lab/dashboard/key-listing.ts';
import type { ActionRecord, DashboardUpdate } from '../../src/lab/dashboard/api-types.ts';
import { LISTING } from './made-up-keys.ts';
import { actionOf } from './made-up-updates.ts';

const FILES: Readonly<Record<string, readonly [name: string, type: string]>> = {
  '/': ['index.html', 'text/html; charset=utf-8'],
  '/page.js': ['page.js', 'text/javascript; charset=utf-8'],
  '/page.css': ['page.css', 'text/css; charset=utf-8'],
  '/icon.svg': ['icon.svg', 'image/svg+xml'],
};
const HOLD_MS = 1_000;
const POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

export class PageServer {
  updates: readonly DashboardUpdate[] = [];
  deeds: readonly ActionRecord[] = [];
  isDemo = false;
  isReadOnly = false;
  /** Makes the reads of keys fail as they do when the cluster has no quorum. */
  isUnavailable = false;
  /** The advice of that failure. */
  hint: string | undefined;
  /** The response for every opened key. */
  opened: KeyPage | null = null;
  /** The body of the latest request for keys. */
  keyQuery: unknown;
  /** The commands that the page requested. */
  readonly done: string[] = [];
  #nextDeed = Promise.withResolvers<undefined>();
  #sentDeeds: readonly ActionRecord[] = [];
  readonly #server = createServer((request, response) => void this.#answer(request, response));

  async listen(port = 0): Promise<string> {
    await new Promise<void>((resolve) => {
      this.#server.listen(port, '127.0.0.1', resolve);
    });
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL(request.url ?? '/', 'http://127.0.0.1');
    const file = FILES[url.pathname];
    response.setHeader('content-security-policy', POLICY);
    if (file !== undefined) {
      response.setHeader('content-type', file[1]);
      response.end(readFileSync(new URL(`../../dist/page/${file[0]}`, import.meta.url)));
      return;
    }
    response.setHeader('content-type', 'application/json');
    if (url.pathname === RUN_PATH) {
      response.end(JSON.stringify({ run: 'one' }));
      return;
    }
    if (url.pathname === TOKEN_PATH) {
      response.end(JSON.stringify({ token: 'secret' }));
      return;
    }
    if (request.headers.authorization !== `Bearer ${keyOf('secret', 'one')}`) {
      response.statusCode = 403;
      const error = { id: 'OMNIKV_FORBIDDEN', message: 'this token opens nothing here' };
      response.end(JSON.stringify({ error }));
      return;
    }
    if (url.pathname.startsWith('/api/key') && this.isUnavailable) {
      response.statusCode = 503;
      const error = { id: 'OMNIKV_NO_QUORUM', message: 'no quorum', hint: this.hint };
      response.end(JSON.stringify({ error }));
      return;
    }
    response.end(JSON.stringify(await this.#call(url, request)));
  }

  /** Holds a poll as the real server does. Otherwise the page would redraw twenty times a second. */
  async #holdPoll(): Promise<void> {
    if (this.deeds === this.#sentDeeds)
      await Promise.race([this.#nextDeed.promise, sleep(HOLD_MS)]);
  }

  async #call(url: URL, request: IncomingMessage): Promise<unknown> {
    let body = '';
    for await (const chunk of request) body += String(chunk);
    switch (url.pathname) {
      case '/api/scenes': {
        const isSameRun = url.searchParams.get('run') === 'one';
        const after = isSameRun ? Number(url.searchParams.get('after')) : 0;
        const updates = this.updates.filter(({ seq }) => seq > after);
        if (isSameRun && updates.length === 0) await this.#holdPoll();
        this.#sentDeeds = this.deeds;
        return {
          run: 'one',
          directory: '~/islands',
          isDemo: this.isDemo,
          isReadOnly: this.isReadOnly,
          scenes: updates,
          deeds: this.deeds,
        };
      }
      case '/api/deeds': {
        const { words } = JSON.parse(body) as { readonly words: readonly string[] };
        this.done.push(words.join(' '));
        const action = actionOf(this.deeds.length + 1, words);
        this.deeds = [...this.deeds, action];
        this.#nextDeed.resolve(undefined);
        this.#nextDeed = Promise.withResolvers();
        return action;
      }
      case '/api/keys':
        this.keyQuery = JSON.parse(body);
        return LISTING;
      case '/api/key':
        return this.opened;
      case '/api/access':
        return {};
      case '/api/tree':
        return { survey: { atMs: 0, keyCount: 0, isComplete: true }, rows: [] };
      default:
        this.done.push(`${url.pathname} ${body}`);
        return {};
    }
  }
}
