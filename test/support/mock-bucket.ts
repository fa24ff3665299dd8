/** An S3 server in memory, with a switch for each way in which providers and their owners differ. */

import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { onTestFinished } from 'vitest';

export interface Behaviour {
  isDown?: boolean;
  /** Any other key has expired. */
  validKeyId?: string;
  readOnlyKeyId?: string;
  /** The policy denies an upload without these headers, and S3 rejects them on a part. */
  demandedHeaders?: Readonly<Record<string, string>>;
  keepsVersions?: boolean;
  /** With Object Lock, S3 rejects an upload without a checksum. */
  hasObjectLock?: boolean;
  deniesDeletion?: boolean;
  /** Ceph and S3, for a user who may list only a prefix. */
  deniesMissingObjects?: boolean;
  /** Google Cloud Storage. */
  rejectsConditionOnParts?: boolean;
  /** The objects that are listed as GLACIER, and those of them that can be read. */
  isCold?: (key: string) => boolean;
  isThawed?: (key: string) => boolean;
  /** The class of the cold objects, if it is not GLACIER. */
  coldClass?: string;
  pageLength?: number;
  /** Each page of a listing takes this long, as all pages of a large archive do together. */
  pageDelayMs?: number;
  /** No object fits below this prefix. */
  fullBelow?: string;
  /** ListObjectsV2 cuts its first page without a token. */
  pagesOnlyOldListing?: boolean;
  lacksNewListing?: boolean;
  ignoresStartAfter?: boolean;
  rejectsStartAfter?: boolean;
  ignoresToken?: boolean;
  hasEndlessHeader?: boolean;
}

export type Verb =
  | 'LIST'
  | 'GET'
  | 'HEAD'
  | 'PUT'
  | 'DELETE'
  | 'BEGIN'
  | 'PART'
  | 'COMPLETE'
  | 'ABORT';

interface Call {
  readonly verb: Verb;
  readonly key: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingMessage['headers'];
  readonly body: Buffer;
}

type Reply = readonly [status: number, body?: string | Buffer, headers?: Record<string, string>];

const PART_VERBS: Readonly<Record<string, Verb>> = {
  PUT: 'PART',
  POST: 'COMPLETE',
  DELETE: 'ABORT',
};

function failure(status: number, code: string): Reply {
  return [status, `<Error><Code>${code}</Code><Message>${code}</Message></Error>`];
}

/** Listens on a loopback port until the test ends. */
export async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

export class MockBucket {
  readonly objects = new Map<string, Buffer>();
  readonly calls: Omit<Call, 'body'>[] = [];
  readonly behaviour: Behaviour;
  readonly #parts = new Map<string, Buffer[]>();

  constructor(behaviour: Behaviour) {
    this.behaviour = { ...behaviour };
  }

  /** Returns the endpoint. */
  async start(tls?: { readonly key: string; readonly cert: string }): Promise<string> {
    const serve = (request: IncomingMessage, response: ServerResponse): void =>
      void this.#serve(request, response).catch(() => response.destroy());
    const port = await listen(
      tls === undefined ? createServer(serve) : createTlsServer(tls, serve),
    );
    return `http${tls === undefined ? '' : 's'}://127.0.0.1:${port}`;
  }

  count(verb: Verb): number {
    return this.calls.filter((call) => call.verb === verb).length;
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams: query } = new URL(request.url!, 'http://bucket');
    const key = decodeURIComponent(pathname.split('/').slice(2).join('/'));
    let verb = key === '' ? 'LIST' : (request.method as Verb);
    if (query.has('uploads')) verb = 'BEGIN';
    if (query.has('uploadId')) verb = PART_VERBS[request.method!]!;
    const body = Buffer.concat((await request.toArray()) as Buffer[]);
    const call = { verb, key, query, headers: request.headers };
    this.calls.push(call);
    if (verb === 'LIST' && this.behaviour.pageDelayMs) await sleep(this.behaviour.pageDelayMs);
    const [status, text = '', headers] = this.#reject(call) ?? this.#perform({ ...call, body });
    if (this.behaviour.hasEndlessHeader) response.setHeader('x-filler', 'x'.repeat(2 ** 20));
    response.writeHead(status, {
      etag: '"1"',
      'content-length': Buffer.byteLength(text),
      ...headers,
    });
    response.end(text);
  }

  #reject({ verb, key, headers }: Omit<Call, 'body'>): Reply | undefined {
    const { validKeyId, demandedHeaders = {}, isCold, isThawed, ...is } = this.behaviour;
    const demanded = Object.entries(demandedHeaders);
    const isConditional = headers['if-none-match'] !== undefined;
    if (is.isDown) return failure(503, 'ServiceUnavailable');
    if (validKeyId !== undefined && !headers.authorization?.includes(`=${validKeyId}/`))
      return failure(400, 'ExpiredToken');
    const isReader = is.readOnlyKeyId && headers.authorization?.includes(`=${is.readOnlyKeyId}/`);
    if (isReader && !['LIST', 'GET', 'HEAD'].includes(verb)) return failure(403, 'AccessDenied');
    if (verb === 'PUT' || verb === 'BEGIN') {
      if (is.fullBelow !== undefined && key.startsWith(is.fullBelow))
        return failure(507, 'InsufficientStorage');
      if (demanded.some(([name, value]) => headers[name] !== value))
        return failure(403, 'AccessDenied');
    } else if (demanded.some(([name]) => name in headers)) return failure(400, 'InvalidArgument');
    if (is.hasObjectLock && (verb === 'PUT' || verb === 'PART') && !headers['content-md5'])
      return failure(400, 'InvalidRequest');
    if (is.deniesDeletion && verb === 'DELETE') return failure(403, 'AccessDenied');
    if (is.rejectsConditionOnParts && verb !== 'PUT' && isConditional)
      return failure(400, 'NotImplemented');
    if (isConditional && this.objects.has(key)) return failure(412, 'PreconditionFailed');
    if (verb !== 'GET' && verb !== 'HEAD') return undefined;
    if (!this.objects.has(key))
      return is.deniesMissingObjects ? failure(403, 'AccessDenied') : failure(404, 'NoSuchKey');
    const isFrozen = verb === 'GET' && isCold?.(key) === true && isThawed?.(key) !== true;
    return isFrozen ? failure(403, 'InvalidObjectState') : undefined;
  }

  #perform({ verb, key, query, body }: Call): Reply {
    const { keepsVersions, hasObjectLock } = this.behaviour;
    switch (verb) {
      case 'LIST':
        return this.#list(query);
      case 'GET':
      case 'HEAD':
        return [200, this.objects.get(key)!];
      case 'PUT':
        this.objects.set(key, body);
        return [200];
      case 'DELETE':
        this.objects.delete(key);
        if (!keepsVersions && !hasObjectLock) return [204];
        return [204, '', { 'x-amz-delete-marker': 'true', 'x-amz-version-id': '7' }];
      case 'BEGIN':
        this.#parts.set(key, []);
        return [200, '<Result><UploadId>1</UploadId></Result>'];
      case 'PART':
        this.#parts.get(key)![Number(query.get('partNumber')) - 1] = body;
        return [200];
      case 'COMPLETE':
        this.objects.set(key, Buffer.concat(this.#parts.get(key)!));
        return [200, '<Result><ETag>"1"</ETag></Result>'];
      case 'ABORT':
        return [204];
    }
  }

  #list(query: URLSearchParams): Reply {
    const { pageLength = 1_000, isCold, ...is } = this.behaviour;
    const isNew = query.has('list-type');
    if ((is.lacksNewListing && isNew) || (is.rejectsStartAfter && query.has('start-after')))
      return failure(501, 'NotImplemented');
    const token = is.ignoresToken ? null : query.get('continuation-token');
    const start = is.ignoresStartAfter ? null : query.get('start-after');
    const after = token ?? start ?? query.get('marker') ?? '';
    const keys = [...this.objects.keys()]
      .filter((key) => key.startsWith(query.get('prefix') ?? '') && key > after)
      .sort();
    const page = keys.slice(0, pageLength);
    const isCut = page.length < keys.length;
    const hasToken = isCut && isNew && !is.pagesOnlyOldListing;
    const rows = page.map((key) => {
      const storageClass = `<StorageClass>${isCold?.(key) ? (is.coldClass ?? 'GLACIER') : 'STANDARD'}</StorageClass>`;
      return `<Contents><Key>${key}</Key><Size>${this.objects.get(key)!.length}</Size>${storageClass}</Contents>`;
    });
    const next = hasToken ? `<NextContinuationToken>${page.at(-1)}</NextContinuationToken>` : '';
    return [200, `<Result><IsTruncated>${isCut}</IsTruncated>${next}${rows.join('')}</Result>`];
  }
}
