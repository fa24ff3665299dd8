/** Configures AWS's client from the environment, and repeats its requests through outages. */

import { setTimeout as sleep } from 'node:timers/promises';

import { S3Client, type S3ClientConfig } from '@aws-sdk/client-s3';

import { backoff } from '../../../core/base/backoff.ts';
import { MIN_LINK_BYTES_PER_SECOND } from '../../../core/base/limits.ts';
import { nodeRandom } from '../../../core/base/platform/node/node-random.ts';
import { StoreError } from './store.ts';
import {
  explain,
  isTransient,
  mayConcernCredentials,
  statusOf,
  type Attempt,
  type BucketSettings,
} from './bucket-failures.ts';
import { credentialsProvider, secretsOf } from './bucket-credentials.ts';
import { networkOptions } from './bucket-network.ts';
import { proxyFor } from './proxy-choice.ts';

export interface BucketOptions {
  /** How long a failing request is repeated. */
  readonly retryMs?: number | undefined;
  /** Called when a deletion has only hidden the object, because the bucket keeps versions. */
  readonly onVersionKept?: (() => void) | undefined;
}

/** A server that has never answered is more often a wrong address than an outage. */
const FIRST_CONTACT_RETRY_MS = 15_000;
const RETRY_MS = 120_000;
/** An upload that the narrowest link carries faster than this cannot have timed out because of its size. */
const MIN_GRACE_MS = 10_000;
const MIN_DELAY_MS = 100;
const MAX_DELAY_MS = 5_000;
/** New credentials of a role cost a request, and seldom end a rejection. */
const ROLE_RENEWAL_MS = 60_000;

export interface Call extends Pick<Attempt, 'what' | 'deniedHint' | 'isListing'> {
  readonly signal: AbortSignal | undefined;
  /** How many bytes this request, and those that are sent beside it, may have on their way. */
  readonly uploadBytes?: number;
}

/** Without `credentials`, the new client looks for them again. */
type NewClient = (graceMs: number, credentials?: S3ClientConfig['credentials']) => S3Client;

export class Connection {
  readonly #newClient: NewClient;
  readonly #settings: BucketSettings;
  readonly #retryMs: number | undefined;
  #client: S3Client;
  #renewal: Promise<void> | undefined;
  #renewedAtMs = -Infinity;
  /** What is added to the time for which the server may be silent during a large upload. */
  #graceMs = 0;
  /** Has that longer timeout, and the credentials of `#client`. */
  #uploadClient: S3Client | undefined;
  #hasAnswered = false;
  #hasSucceeded = false;

  private constructor(newClient: NewClient, settings: BucketSettings, { retryMs }: BucketOptions) {
    this.#newClient = newClient;
    this.#client = newClient(0);
    this.#settings = settings;
    this.#retryMs = retryMs;
  }

  static async open(bucket: string, options: BucketOptions): Promise<Connection> {
    const { config } = new S3Client();
    const url = urlOf(await config.serviceConfiguredEndpoint?.());
    // The origin has no password, so messages can show it.
    const endpoint = url?.origin;
    const configuredRegion =
      [process.env.AWS_REGION, process.env.AWS_DEFAULT_REGION].find(Boolean) ??
      (await config.region().catch(() => undefined));
    const region = configuredRegion ?? 'us-east-1';
    const server = endpoint ?? `https://${bucket}.s3.${region}.amazonaws.com`;
    const proxy = URL.canParse(server) ? proxyFor(new URL(server), process.env)?.origin : undefined;
    const requestHandler = networkOptions();
    const newClient: NewClient = (graceMs, credentials = credentialsProvider(requestHandler)) =>
      new S3Client({
        region,
        followRegionRedirects: configuredRegion === undefined,
        forcePathStyle: endpoint !== undefined && process.env.OMNIKV_S3_ADDRESSING !== 'virtual',
        // Many providers reject AWS's newer checksums. Uploads carry Content-MD5 instead.
        requestChecksumCalculation: 'WHEN_REQUIRED',
        responseChecksumValidation: 'WHEN_REQUIRED',
        // The client's own retries cannot resume a download, and are bounded by count instead of time.
        maxAttempts: 1,
        requestHandler: {
          ...requestHandler,
          socketTimeout: requestHandler.socketTimeout + graceMs,
        },
        // The agent for plain requests through a proxy would send such a request's head twice.
        ...(requestHandler.httpAgent && { expectContinueHeader: false }),
        credentials,
      });
    const isBucketInEndpoint = url !== undefined && namesBucket(url, bucket);
    const settings = { bucket, region, endpoint, isBucketInEndpoint, proxy };
    return new Connection(newClient, settings, options);
  }

  /** Repeats `request` while its failure may pass. Throws a `StoreError`, or the signal's reason. */
  async run<Result>(
    call: Call,
    request: (client: S3Client, options: { abortSignal?: AbortSignal }) => Promise<Result>,
  ): Promise<Result> {
    const { signal } = call;
    let failingSinceMs: number | undefined;
    let isRenewed = false;
    for (let failureCount = 0; ; failureCount += 1) {
      const client = this.#client;
      try {
        const result = await request(this.#clientFor(call), signal ? { abortSignal: signal } : {});
        this.#hasAnswered = this.#hasSucceeded = true;
        return result;
      } catch (error) {
        signal?.throwIfAborted();
        if (error instanceof StoreError) throw error;
        this.#hasAnswered ||= statusOf(error) !== undefined;
        if (!isRenewed && mayConcernCredentials(error)) {
          if (client === this.#client)
            await (this.#renewal ??= this.#renew().finally(() => (this.#renewal = undefined)));
          isRenewed = client !== this.#client;
          if (isRenewed) continue;
        }
        if (isSilence(error)) this.#allowFor(call);
        failingSinceMs ??= performance.now();
        const retryMs = this.#retryMs ?? (this.#hasAnswered ? RETRY_MS : FIRST_CONTACT_RETRY_MS);
        // The service that renews a role's credentials can have an outage too.
        const isRenewal = this.#hasAnswered && (error as Error).name === 'CredentialsProviderError';
        if (!(isTransient(error) || isRenewal) || performance.now() - failingSinceMs >= retryMs)
          throw await this.#explain(error, call, client);
      }
      const delayMs = backoff(failureCount, MIN_DELAY_MS, MAX_DELAY_MS, nodeRandom);
      await sleep(delayMs, undefined, { signal });
    }
  }

  /**
   * A proxy or a tunnel accepts megabytes at once, and then shows no progress while a narrow link
   * carries them (R14). Once an upload has timed out, the next large ones get the time that such a link needs.
   */
  #allowFor(call: Call): void {
    const graceMs = transferMsOf(call);
    if (graceMs < this.#graceMs + MIN_GRACE_MS) return;
    this.#graceMs = graceMs;
    this.#uploadClient = undefined;
  }

  #clientFor(call: Call): S3Client {
    if (this.#graceMs === 0 || transferMsOf(call) < MIN_GRACE_MS) return this.#client;
    return (this.#uploadClient ??= this.#newClient(this.#graceMs, this.#client.config.credentials));
  }

  /** Replaces the client if other credentials can be found now, as after an agent renewed a file. */
  async #renew(): Promise<void> {
    const old = await keysOf(this.#client);
    const isRole = old?.expiration !== undefined;
    if (isRole && performance.now() - this.#renewedAtMs < ROLE_RENEWAL_MS) return;
    this.#renewedAtMs = performance.now();
    const client = this.#newClient(0);
    const keys = await keysOf(client);
    if (keys === undefined || secretsOf(keys).join() === secretsOf(old).join()) return;
    this.#client = client;
    this.#uploadClient = undefined;
  }

  async #explain(error: unknown, call: Call, client: S3Client): Promise<StoreError> {
    const keys = statusOf(error) === undefined ? undefined : await keysOf(client);
    const isFromVariables =
      keys !== undefined && keys.accessKeyId === process.env.AWS_ACCESS_KEY_ID;
    const hasProvenVariables = isFromVariables && this.#hasSucceeded;
    return explain(
      error,
      { ...call, secrets: secretsOf(keys), hasProvenVariables },
      this.#settings,
    );
  }
}

/** How long the narrowest link needs for the upload. */
function transferMsOf({ uploadBytes = 0 }: Call): number {
  return Math.ceil((1_000 * uploadBytes) / MIN_LINK_BYTES_PER_SECOND);
}

/** AWS's client also gives this name to a reset connection, which keeps the code of the system's error. */
function isSilence(error: unknown): boolean {
  const { name, code } = error as NodeJS.ErrnoException;
  return name === 'TimeoutError' && code === undefined;
}

async function keysOf(client: S3Client) {
  return await client.config.credentials().catch(() => undefined);
}

/** A server's host can have the name of a bucket by chance, so this only explains a failure. */
function namesBucket({ hostname, pathname }: URL, bucket: string): boolean {
  return `${hostname}.`.startsWith(`${bucket}.`) || pathname.split('/').includes(bucket);
}

function urlOf(endpoint: string | undefined): URL | undefined {
  if (endpoint === undefined) return undefined;
  if (/^https?:\/\//i.test(endpoint) && URL.canParse(endpoint)) return new URL(endpoint);
  throw new StoreError('rejected', 'the S3 endpoint is not an http:// or https:// URL', {
    suggestions: ['Set AWS_ENDPOINT_URL to a URL such as https://s3.example.com'],
  });
}

/** The endpoint that the variables or their profile select now. This sends no request. */
export async function configuredEndpoint(): Promise<string | undefined> {
  return await new S3Client().config.serviceConfiguredEndpoint?.();
}
