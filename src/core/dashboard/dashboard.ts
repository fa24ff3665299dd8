/**
 * The dashboard of one cluster: it looks five times a second, remembers ten minutes, and does what its
 * pages ask for. It holds nothing that the cluster needs: killed at any moment, it leaves at most the keys
 * of its writers, which the next one removes.
 */

import { readFile } from 'node:fs/promises';
import type { Server } from 'node:http';
import { homedir } from 'node:os';
import { join } from 'node:path';

import { openHandle } from '../client/index.js';
import { hasCode } from '../cluster/directory/cluster-files.js';
import { manage, type Cluster } from '../cluster/index.js';
import { watchCluster } from '../admin/index.js';
import type { Past } from '../admin/events/past-events.js';
import { OmnikvError } from '../errors.js';
import { Deeds } from './deeds.js';
import { Guard, newSecret, RUN_PATH, TOKEN_PATH } from './guard.js';
import {
  answerPages,
  HttpError,
  listenForPages,
  portOf,
  type Answer,
  type Routes,
} from './http.js';
import { readLastRun, writeLastRun } from './last-run.js';
import { readCode, readNodes, readWords } from './requests.js';
import { runOmnikv } from './run-omnikv.js';
import type { Deed, TokenAnswer } from './scene.js';
import { Scenes } from './scenes.js';
import { testFileOf, TEST_FILE_NAME } from './test-file.js';
import { Timeline } from './timeline.js';
import { Writers } from './writers.js';

/** While something happens, and for a moment after. */
const LOOK_MS = 200;
/** Else: each look takes a little from those who use the cluster. */
const CALM_LOOK_MS = 1_000;
const CALM_AFTER_MS = 3_000;
/** How long the end of the command waits for a cluster that takes no writes. */
const FAREWELL_MS = 3_000;
/** What a page is made of, as the build leaves it. */
const PAGE_FILES = {
  'index.html': 'text/html; charset=utf-8',
  'page.js': 'text/javascript; charset=utf-8',
  'page.css': 'text/css; charset=utf-8',
  'icon.svg': 'image/svg+xml',
} as const;

export interface DashboardOptions {
  readonly cluster: Cluster;
  /** Default: the one of the last time if it is free, else any. */
  readonly port: number | undefined;
  /** Where the files of the page lie. */
  readonly pageDirectory: string;
  /** `bin/run.js`. */
  readonly entry: string;
  /** What the nodes have logged so far. */
  readonly readPast: () => Past;
  /** See `ScenesAnswer`. Then two writers run from the start. */
  readonly isDemo: boolean;
}

export class Dashboard {
  /** With the token, for whoever is to see and press. */
  readonly url: string;
  readonly port: number;
  /** Rejects if the cluster cannot be looked at any more; else ends with `close`. */
  readonly watched: Promise<unknown>;
  readonly #guard: Guard;
  readonly #server: Server;
  readonly #writers: Writers;
  readonly #end = new AbortController();
  readonly #run = newSecret();

  /** OMNIKV_DASHBOARD_RUNS, OMNIKV_PORT_IN_USE. */
  static async open(options: DashboardOptions): Promise<Dashboard> {
    const last = await readLastRun(options.cluster);
    if (last?.isRunning === true) {
      const message = `process ${last.osPid} shows this cluster at ${urlOf(last.port, last.token)}`;
      throw new OmnikvError('OMNIKV_DASHBOARD_RUNS', message);
    }
    const server = await listen(options.port, last?.port);
    const port = portOf(server);
    // An open page comes back by itself. Whoever got its port meanwhile may have been told its token.
    const token = last?.port === port ? last.token : newSecret();
    return new Dashboard(options, { server, token, left: last?.writers ?? [] });
  }

  private constructor(
    options: DashboardOptions,
    { server, token, left }: { server: Server; token: string; left: readonly number[] },
  ) {
    const { cluster, entry, readPast, isDemo } = options;
    const { directory } = cluster.layout;
    this.port = portOf(server);
    this.url = urlOf(this.port, token);
    this.#server = server;
    this.#guard = new Guard({ token, run: this.#run });
    const remember = (writers: readonly number[]) => {
      writeLastRun(cluster, { port: this.port, token, writers });
    };
    remember(left);
    this.#writers = new Writers({ connect: connector(cluster), onKeys: remember, left });
    const deeds = new Deeds({
      run: async (words) => await runOmnikv({ entry, directory }, words),
      nowMs: Date.now,
    });
    const timeline = new Timeline();
    const scenes = new Scenes({ startedAtEpochMs: Date.now(), readPast });
    let calmAtMs = 0;
    this.watched = watchCluster(manage(cluster), {
      intervalMs: () => (performance.now() < calmAtMs ? LOOK_MS : CALM_LOOK_MS),
      durationMs: undefined,
      signal: this.#end.signal,
      onSample: (look) => {
        const scene = scenes.next(look, this.#writers.pictures);
        const { health, events, writers } = scene;
        const isCalm = health === 'serving' && events.length + writers.length === 0;
        if (!isCalm || deeds.isRunning) calmAtMs = performance.now() + CALM_AFTER_MS;
        timeline.add(scene);
      },
    });
    // Whoever waits for it may begin to do so later.
    this.watched.catch(() => undefined);
    if (isDemo) void this.#writers.set(cluster.pids.slice(0, 2));
    answerPages(server, this.#guard, {
      ...pageRoutes(options.pageDirectory),
      ...this.#routes(options, { deeds, timeline }),
    });
  }

  /** For a browser that is opened: its address stands in the list of processes, and works once. */
  urlForBrowser(): string {
    return urlOf(this.port, `code=${this.#guard.newCode()}`);
  }

  /** Gives the keys of writers that the cluster could not remove in time. */
  async close(): Promise<readonly string[]> {
    this.#end.abort();
    this.#server.close();
    this.#server.closeAllConnections();
    return await this.#writers.close(FAREWELL_MS);
  }

  #routes(
    { cluster, isDemo }: DashboardOptions,
    { deeds, timeline }: { readonly deeds: Deeds; readonly timeline: Timeline },
  ): Routes {
    const run = this.#run;
    const directory = shortName(cluster.layout.directory);
    return {
      [`GET ${RUN_PATH}`]: async () => await json(JSON.stringify({ run })),
      'GET /api/scenes': async ({ query }) => {
        const isOfThisRun = query.get('run') === run;
        const last = isOfThisRun ? Number(query.get('after')) : 0;
        await timeline.waitBeyond(last);
        const scenes = timeline.after(last);
        const head = JSON.stringify({ run, directory, isDemo, deeds: deeds.last }).slice(0, -1);
        return await json(`${head},"scenes":[${scenes.join(',')}]}`);
      },
      'GET /api/test': async () => {
        const body = testFileOf(deeds.last, cluster.pids.length);
        const type = 'text/plain; charset=utf-8';
        return await Promise.resolve({ type, body, fileName: TEST_FILE_NAME });
      },
      'POST /api/deeds': async ({ body }) => {
        const deed: Deed = await deeds.do(readWords(body));
        return await json(JSON.stringify(deed));
      },
      'POST /api/writers': async ({ body }) => {
        const nodes = readNodes(body, cluster.pids);
        await this.#writers.set(nodes);
        return await json(JSON.stringify({ nodes }));
      },
      [`POST ${TOKEN_PATH}`]: async ({ body }) => {
        const token = this.#guard.tokenFor(readCode(body));
        if (token === undefined) {
          throw new HttpError(403, 'OMNIKV_FORBIDDEN', 'the address was used before');
        }
        const answer: TokenAnswer = { token };
        return await json(JSON.stringify(answer));
      },
    };
  }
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

function connector(cluster: Cluster) {
  const { clusterId, layout } = cluster;
  const nodes = layout.endpoints();
  return (node: number | undefined) => {
    const only = { get: (pid: number) => nodes.get(pid), keys: () => [node!].values() };
    return openHandle({ clusterId, nodes: node === undefined ? nodes : only });
  };
}

function pageRoutes(pageDirectory: string): Routes {
  const files = Object.entries(PAGE_FILES).map(([name, type]) => {
    const read = async () => ({ type, body: await readFile(join(pageDirectory, name)) });
    return [`GET /${name === 'index.html' ? '' : name}`, read] as const;
  });
  return Object.fromEntries(files);
}

async function json(body: string): Promise<Answer> {
  return await Promise.resolve({ type: 'application/json', body });
}

/** `~/islands`. */
function shortName(directory: string): string {
  const home = homedir();
  return directory.startsWith(`${home}/`) ? `~${directory.slice(home.length)}` : directory;
}
