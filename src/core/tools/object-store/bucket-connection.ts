/** Configures AWS's client from the environment, and repeats its requests through outages. */

import { setTimeout as sleep } from 'node:timers/promises';

import { S3Client } from '@aws-sdk/client-s3';

import { backoff } from '../../base/backoff.js';
import { nodeRandom } from '../../io/platform/node/node-random.js';
import { StoreError } from './store.js';
import { explain, isTransient, statusOf, type Settings } from './bucket-failures.js';

export interface BucketOptions {
  /** How long a failing request is repeated. */
  readonly retryMs?: number | undefined;
}

/** A server that has never answered is more often a wrong address than an outage. */
const FIRST_CONTACT_RETRY_MS = 15_000;
const RETRY_MS = 120_000;
const MIN_DELAY_MS = 100;
const MAX_DELAY_MS = 5_000;
const TIMEOUTS = { connectionTimeout: 10_000, socketTimeout: 30_000 };

/** `what` begins the message of an error, as in `reading s3://bucket/name`. */
export interface Call {
  readonly what: string;
  readonly signal: AbortSignal | undefined;
}

export class Connection {
  readonly #client: S3Client;
  readonly #settings: Settings;
  readonly #retryMs: number | undefined;
  #hasAnswered = false;

  private constructor(client: S3Client, settings: Settings, { retryMs }: BucketOptions) {
    this.#client = client;
    this.#settings = settings;
    this.#retryMs = retryMs;
  }

  static async open(bucket: string, options: BucketOptions): Promise<Connection> {
    // The notice concerns later versions of the client, which a user of omnikv cannot choose.
    process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED = 'true';
    const { config } = new S3Client();
    const endpoint = originOf(await config.serviceConfiguredEndpoint?.());
    const configuredRegion =
      [process.env.AWS_REGION, process.env.AWS_DEFAULT_REGION].find(Boolean) ??
      (await config.region().catch(() => undefined));
    const region = configuredRegion ?? 'us-east-1';
    const client = new S3Client({
      region,
      followRegionRedirects: configuredRegion === undefined,
      forcePathStyle: endpoint !== undefined && process.env.OMNIKV_S3_ADDRESSING !== 'virtual',
      // Many providers reject AWS's newer checksums. Uploads carry Content-MD5 instead.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
      // The client's own retries cannot resume a download, and are bounded by count instead of time.
      maxAttempts: 1,
      requestHandler: TIMEOUTS,
    });
    return new Connection(client, { bucket, region, endpoint }, options);
  }

  /** Repeats `request` while its failure may pass. Throws a `StoreError`, or the signal's reason. */
  async run<Result>(
    { what, signal }: Call,
    request: (client: S3Client, options: { abortSignal?: AbortSignal }) => Promise<Result>,
  ): Promise<Result> {
    let failingSinceMs: number | undefined;
    for (let failureCount = 0; ; failureCount += 1) {
      try {
        const result = await request(this.#client, signal ? { abortSignal: signal } : {});
        this.#hasAnswered = true;
        return result;
      } catch (error) {
        signal?.throwIfAborted();
        if (error instanceof StoreError) throw error;
        this.#hasAnswered ||= statusOf(error) !== undefined;
        failingSinceMs ??= performance.now();
        const retryMs = this.#retryMs ?? (this.#hasAnswered ? RETRY_MS : FIRST_CONTACT_RETRY_MS);
        // The service that renews a role's credentials can have an outage too.
        const isRenewal = this.#hasAnswered && (error as Error).name === 'CredentialsProviderError';
        if (!(isTransient(error) || isRenewal) || performance.now() - failingSinceMs >= retryMs)
          throw explain(what, error, this.#settings, await this.#secrets(error));
      }
      const delayMs = backoff(failureCount, MIN_DELAY_MS, MAX_DELAY_MS, nodeRandom);
      await sleep(delayMs, undefined, { signal });
    }
  }

  /** A server may quote the request. The key's id counts too, because users swap it with the secret. */
  async #secrets(error: unknown): Promise<(string | undefined)[]> {
    if (statusOf(error) === undefined) return [];
    const keys = await this.#client.config.credentials().catch(() => undefined);
    return [keys?.sessionToken, keys?.secretAccessKey, keys?.accessKeyId];
  }
}

/** The origin of a URL has no password, so messages can show it. */
function originOf(endpoint: string | undefined): string | undefined {
  if (endpoint === undefined) return undefined;
  if (/^https?:\/\//i.test(endpoint) && URL.canParse(endpoint)) return new URL(endpoint).origin;
  throw new StoreError('rejected', 'the S3 endpoint is not an http:// or https:// URL', {
    suggestions: ['Set AWS_ENDPOINT_URL to a URL such as https://s3.example.com'],
  });
}
