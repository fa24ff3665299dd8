/**
 * The dashboard server of one cluster. It polls the nodes, keeps ten minutes of history, and runs
 * the commands that its pages request.
 *
 * The cluster does not depend on it. Its writers are a test load: each keeps incrementing one key
 * through one node. If the dashboard is killed, only those keys stay in the store, and the next run
 * deletes them if `run/dashboard.json` lists them. A cluster that a URL names has no such file.
 */

import { readFile } from 'node:fs/promises';
import type { Server } from 'node:http';
import { homedir } from 'node:os';
import { join } from 'node:path';

import type { Audience } from '../../core/base/advice/index.ts';
import { openHandle, type Client } from '../../core/client/index.ts';
import { packageVariables } from '../../core/base/platform/programs/own-programs.ts';
import { addressBookOf } from '../../core/cluster/directory/cluster-addresses.ts';
import { isRemote, type ReachedCluster } from '../../core/cluster/index.ts';
import { allPids } from '../../core/admin/index.ts';
import { watchCluster } from '../../features/monitor/events/watch-cluster.ts';
import type { PastEvents } from '../../features/monitor/events/past-events.ts';
import { formatEndpoint } from '../../core/base/endpoint.ts';
import { adviceOf, hasCode, OmnikvError } from '../../core/base/errors.ts';
import {
  clusterExchange,
  errorOfRejection,
  RejectionError,
} from '../../features/redis/key-readers/index.ts';
import { ActionRunner } from './actions.ts';
import { Guard, newSecret, RUN_PATH, TOKEN_PATH } from './guard.ts';
import {
  serveRoutes,
  HttpError,
  listenForPages,
  portOf,
  type Answer,
  type Routes,
} from './http.ts';
import { KeyBrowser } from './key-browser.ts';
import { readLastRun, writeLastRun, writeWriters } from './last-run.ts';
import { openKey } from './redis-keys.ts';
import { readCode, readKeyPageQuery, readKeyQuery, readNodes, readWords } from './requests.ts';
import { runOmnikv } from './run-omnikv.ts';
import type { ActionRecord, TokenResponse } from './api-types.ts';
import { StatusUpdates } from '../../features/monitor/events/status-updates.ts';
import { testFileOf, TEST_FILE_NAME } from './test-file.ts';
import { Timeline } from './timeline.ts';
import { Workload } from './workload.ts';
import { Writers } from './writers.ts';

/**
 * The poll interval while the cluster changes or does not serve, or while writers or commands run,
 * and for `IDLE_AFTER_MS` afterwards.
 */
const POLL_MS = 200;
/** The poll interval of a quiet cluster. Every poll costs the nodes a little CPU time. */
const IDLE_POLL_MS = 1_000;
const IDLE_AFTER_MS = 3_000;
/** How long `close` tries to delete the writers' keys. */
const CLEANUP_TIMEOUT_MS = 3_000;
const READ_TIMEOUT_MS = 5_000;
/** The files of the built page, with their content types. */
const PAGE_FILES = {
  'index.html': 'text/html; charset=utf-8',
  'page.js': 'text/javascript; charset=utf-8',
  'page.css': 'text/css; charset=utf-8',
  'icon.svg': 'image/svg+xml',
} as const;

export interface DashboardOptions {
  readonly cluster: ReachedCluster;
  /** Default: the port of the previous run if it is free, otherwise any free port. */
  readonly port: number | undefined;
  /** The directory of the built page. */
  readonly pageDirectory: string;
  /** The reader of the commands that the page shows. */
  readonly audience?: Audience;
  /** Reads the events that the nodes have logged so far. */
  readonly readPast: () => PastEvents;
  /** Shows the guided tour, and starts two writers. */
  readonly isDemo: boolean;
  /** Rejects every request that would run a command or write a key. */
  readonly isReadOnly: boolean;
}

export class Dashboard {
  /** Contains the token, so anyone with this URL can control the cluster. */
  readonly url: string;
  readonly port: number;
  /** Resolves after `close`. Rejects if the cluster can no longer be polled. */
  readonly watched: Promise<unknown>;
  readonly #guard: Guard;
  readonly #server: Server;
  readonly #writers: Writers;
  readonly #keyClient: Client;
  readonly #end = new AbortController();
  readonly #run = newSecret();

  /**
   * Throws OMNIKV_DASHBOARD_RUNS if the cluster's directory records a running dashboard, or
   * OMNIKV_PORT_IN_USE.
   */
  static async open(options: DashboardOptions): Promise<Dashboard> {
    const last = await readLastRun(options.cluster);
    if (last?.isRunning === true) {
      const message = `process ${last.osPid} already serves this cluster's dashboard at ${urlOf(last.port, last.token)}`;
      const isWider = options.isReadOnly && !last.isReadOnly;
      const suggestions = [
        'That address allows actions. Stop that process to get a read-only one.',
      ];
      throw new OmnikvError('OMNIKV_DASHBOARD_RUNS', message, isWider ? { suggestions } : {});
    }
    const server = await listen(options.port, last?.port);
    const port = portOf(server);
    // Keep the token so that open pages can reconnect. If another process took the port, it may
    // have read the token from a reloaded page, so create a new one. A token that was given out for
    // reading must not allow actions later, either.
    const isSameUse = last?.port === port && last.isReadOnly === options.isReadOnly;
    const token = isSameUse ? last.token : newSecret();
    return new Dashboard(options, { server, token, left: last?.writers ?? [] });
  }

  private constructor(
    options: DashboardOptions,
    { server, token, left }: { server: Server; token: string; left: readonly number[] },
  ) {
    const { cluster, readPast, isDemo, isReadOnly } = options;
    const variables = packageVariables();
    this.port = portOf(server);
    this.url = urlOf(this.port, token);
    this.#server = server;
    this.#guard = new Guard({ token, run: this.#run });
    const remember = (writers: readonly number[]) => writeWriters(cluster, writers);
    remember(left);
    writeLastRun(cluster, { port: this.port, token, isReadOnly });
    const connect = connector(cluster);
    this.#keyClient = connect(undefined);
    this.#writers = new Writers({ connect, onKeys: remember, left: isReadOnly ? [] : left });
    const actions = new ActionRunner({
      run: async (words) => await runOmnikv({ variables, cluster }, words),
      nowMs: Date.now,
    });
    const timeline = new Timeline();
    const updates = new StatusUpdates({
      startedAtEpochMs: Date.now(),
      readPast,
      audience: options.audience,
    });
    let idleAtMs = 0;
    this.watched = watchCluster(cluster, {
      intervalMs: () => (performance.now() < idleAtMs ? POLL_MS : IDLE_POLL_MS),
      durationMs: undefined,
      signal: this.#end.signal,
      onSample: (sample) => {
        const update = { ...updates.next(sample), writers: this.#writers.statuses };
        const { health, events, writers } = update;
        const isIdle = health === 'serving' && events.length + writers.length === 0;
        if (!isIdle || actions.isRunning) idleAtMs = performance.now() + IDLE_AFTER_MS;
        timeline.add(update);
      },
    });
    // The caller may await the promise later; until then a rejection must not crash the process.
    this.watched.catch(() => undefined);
    if (isDemo) void this.#writers.set(cluster.pids.slice(0, 2));
    serveRoutes(server, this.#guard, {
      ...pageRoutes(options.pageDirectory),
      ...keyRoutes(this.#keyClient),
      ...this.#routes(options, { actions, timeline }),
      ...(isReadOnly && { 'POST /api/deeds': rejectAction, 'POST /api/writers': rejectAction }),
    });
  }

  /** A URL with a single-use code in place of the token, safe to pass as a process argument. */
  urlForBrowser(): string {
    return urlOf(this.port, `code=${this.#guard.newCode()}`);
  }

  /**
   * Stops the server and the writers. Returns the writers' keys that could not be deleted in time.
   */
  async close(): Promise<readonly string[]> {
    this.#end.abort();
    this.#server.close();
    this.#server.closeAllConnections();
    this.#keyClient.close();
    return await this.#writers.close(CLEANUP_TIMEOUT_MS);
  }

  #routes(
    { cluster, isDemo, isReadOnly }: DashboardOptions,
    { actions, timeline }: { readonly actions: ActionRunner; readonly timeline: Timeline },
  ): Routes {
    const run = this.#run;
    const directory = titleOf(cluster);
    return {
      [`GET ${RUN_PATH}`]: async () => await json(JSON.stringify({ run })),
      // The guard has already rejected a request with a wrong token.
      'GET /api/access': async () => await json('{}'),
      'GET /api/scenes': async ({ query }) => {
        const isOfThisRun = query.get('run') === run;
        const last = isOfThisRun ? Number(query.get('after')) : 0;
        await timeline.waitBeyond(last);
        const updates = timeline.after(last);
        const facts = { run, directory, isDemo, isReadOnly, deeds: actions.last };
        const head = JSON.stringify(facts).slice(0, -1);
        return await json(`${head},"scenes":[${updates.join(',')}]}`);
      },
      'GET /api/test': async () => {
        const body = testFileOf(actions.last, allPids(cluster).length);
        const type = 'text/plain; charset=utf-8';
        return await Promise.resolve({ type, body, fileName: TEST_FILE_NAME });
      },
      'POST /api/deeds': async ({ body }) => {
        const action: ActionRecord = await actions.do(readWords(body));
        return await json(JSON.stringify(action));
      },
      'POST /api/writers': async ({ body }) => {
        const nodes = readNodes(body, allPids(cluster));
        await this.#writers.set(nodes);
        return await json(JSON.stringify({ nodes }));
      },
      [`POST ${TOKEN_PATH}`]: async ({ body }) => {
        const token = this.#guard.tokenFor(readCode(body));
        if (token === undefined) {
          throw new HttpError(403, 'OMNIKV_FORBIDDEN', 'this address has already been used');
        }
        const answer: TokenResponse = { token };
        return await json(JSON.stringify(answer));
      },
    };
  }
}

function rejectAction(): Promise<Answer> {
  return Promise.reject(new HttpError(403, 'OMNIKV_FORBIDDEN', 'this dashboard is read-only'));
}

function urlOf(port: number, secret: string): string {
  return `http://127.0.0.1:${port}/#${secret}`;
}

async function listen(wanted: number | undefined, last: number | undefined): Promise<Server> {
  try {
    return await listenForPages(wanted ?? last ?? 0);
  } catch (error) {
    if (!hasCode(error, 'EADDRINUSE') && !hasCode(error, 'EACCES')) throw error;
    if (wanted === undefined) return await listenForPages(0);
    const message = `port ${wanted} of 127.0.0.1 cannot be opened: ${(error as Error).message}`;
    throw new OmnikvError('OMNIKV_PORT_IN_USE', message, { cause: error });
  }
}

function connector(cluster: ReachedCluster) {
  const nodes = addressBookOf(cluster);
  return (onlyNode: number | undefined) =>
    openHandle({ clusterId: cluster.clusterId, nodes, onlyNode });
}

function pageRoutes(pageDirectory: string): Routes {
  const files = Object.entries(PAGE_FILES).map(([name, type]) => {
    const read = async () => ({ type, body: await readFile(join(pageDirectory, name)) });
    return [`GET /${name === 'index.html' ? '' : name}`, read] as const;
  });
  return Object.fromEntries(files);
}

/** The query is a POST body, because two percent-encoded keys could exceed the header limit. */
function keyRoutes(client: Client): Routes {
  const browser = new KeyBrowser({ client, nowMs: () => performance.now() });
  const exchange = clusterExchange(client, { deadlineMs: READ_TIMEOUT_MS });
  const workload = new Workload(exchange, () => performance.timeOrigin + performance.now());
  return {
    'POST /api/keys': ({ body }) => clusterAnswer(browser.list(readKeyQuery(body))),
    'POST /api/key': ({ body }) => clusterAnswer(openKey(exchange, readKeyPageQuery(body))),
    'POST /api/tree': ({ body }) => clusterAnswer(workload.tree(readWords(body, 'toggled'))),
    'POST /api/overview': () => clusterAnswer(workload.overview()),
  };
}

async function clusterAnswer(reading: Promise<unknown>): Promise<Answer> {
  try {
    return await json(JSON.stringify(await reading));
  } catch (error) {
    if (error instanceof RejectionError) throw errorOfRejection('cannot read the keys', error);
    if (!(error instanceof OmnikvError)) throw error;
    throw new HttpError(503, error.code, error.message, { suggestions: adviceOf(error) });
  }
}

async function json(body: string): Promise<Answer> {
  return await Promise.resolve({ type: 'application/json', body });
}

function titleOf(cluster: ReachedCluster): string {
  if (!isRemote(cluster)) return shortName(cluster.layout.directory);
  return cluster.seeds.map(formatEndpoint).join(', ');
}

/** Abbreviates the home directory as `~`. */
function shortName(directory: string): string {
  const home = homedir();
  return directory.startsWith(`${home}/`) ? `~${directory.slice(home.length)}` : directory;
}
