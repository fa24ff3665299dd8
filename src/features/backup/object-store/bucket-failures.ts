/** Classifies the errors of AWS's client, and names the setting that the user has to correct. */

import { saysWrongRegion } from '../../../core/base/error-texts.ts';
import { printable } from '../../../core/base/text.ts';
import { StoreError, type StoreFailure } from './store.ts';

export interface BucketSettings {
  readonly bucket: string;
  readonly region: string;
  /** Undefined for AWS itself. */
  readonly endpoint: string | undefined;
  /** Providers show such URLs, but the client adds the bucket to the URL a second time. */
  readonly isBucketInEndpoint: boolean;
  /** The origin of the proxy through which the server is reached. */
  readonly proxy: string | undefined;
}

/** What is known about the request that failed. */
export interface Attempt {
  /** The beginning of the message, as in `reading s3://bucket/name`. */
  readonly what: string;
  /** A likely cause of AccessDenied. It is part of the message, because an archiver logs no advice. */
  readonly deniedHint?: string;
  readonly isListing?: boolean;
  readonly secrets: readonly (string | undefined)[];
  /** Whether the credentials come from variables, and have worked before. */
  readonly hasProvenVariables: boolean;
}

interface ClientError extends Error {
  readonly code?: string;
  readonly Region?: string;
  /** See `credentialsProvider`. */
  readonly processFailure?: string;
  readonly $metadata?: { readonly httpStatusCode?: number; readonly clockSkewCorrected?: boolean };
  readonly $response?: { readonly headers?: Readonly<Record<string, string>> };
}

type Diagnosis = readonly [failure: StoreFailure, reason: string, advice: string];

const FULL = /Quota|StorageFull|InsufficientStorage|InsufficientCapacity/;
const TRANSIENT =
  /Timeout|SlowDown|Throttl|InternalError|BadDigest|IncompleteBody|OperationAborted|RequestConflict/;
const NETWORK = /^E(?:CONN|HOST|NET|PIPE|TIMEDOUT|NOTFOUND|AI_AGAIN|ADDR|RR_STREAM_PREMATURE)/;
/** Providers differ in how they reject a key whose time is over. */
const ENDED_KEY = /^(?:ExpiredToken|TokenRefreshRequired|InvalidToken|InvalidAccessKeyId)/;
/** What a request gets if its path or its host names the bucket twice. */
const WRONG_PLACE = /NoSuchKey|NoSuchBucket|ENOTFOUND|ERR_TLS_CERT_ALTNAME_INVALID/;
const PROVIDER_HOST = /(?:^|\.)s3[.-].*\.[a-z]+$|\.r2\.cloudflarestorage\.com$/;
const KEYS = 'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE';
const OMIT_BUCKET = "Set AWS_ENDPOINT_URL to the provider's URL without the bucket's name.";
const MAX_DETAIL_LENGTH = 300;

/** Undefined if no server answered. */
export function statusOf(error: unknown): number | undefined {
  return (error as ClientError).$metadata?.httpStatusCode;
}

/** Google Cloud Storage sends this code with status 400. */
export function isNotImplemented(error: unknown): boolean {
  return statusOf(error) === 501 || (error as Error).name === 'NotImplemented';
}

/** The response to a HEAD has no code, and an expired token has status 400. */
export function mayConcernCredentials(error: unknown): boolean {
  return [400, 401, 403].includes(statusOf(error) ?? 0);
}

export function isTransient(error: unknown): boolean {
  const { name, code = '', $metadata } = error as ClientError;
  const status = statusOf(error) ?? 0;
  if (FULL.test(name) || status === 501 || status === 507) return false;
  if (status >= 500 || status === 429 || status === 408) return true;
  return TRANSIENT.test(name) || NETWORK.test(code) || $metadata?.clockSkewCorrected === true;
}

/** The result has no `cause`, because the client's error holds the signed request. */
export function explain(thrown: unknown, attempt: Attempt, settings: BucketSettings): StoreError {
  const { what, secrets } = attempt;
  const error = thrown as ClientError;
  const said = [error.code ?? error.name, error.message.split('\n')[0]].filter(Boolean).join(': ');
  const detail = withoutSecrets(said, secrets).slice(0, MAX_DETAIL_LENGTH);
  const [failure, reason, advice] =
    diagnoseAccess(error, detail, attempt) ??
    diagnoseAddress(error, attempt, settings) ??
    withEndpointHint(error, diagnose(error, detail, settings), settings);
  return new StoreError(failure, printable(`${what}: ${reason}`), {
    suggestions: [printable(advice)],
  });
}

export function withoutSecrets(text: string, secrets: Attempt['secrets']): string {
  let rest = text;
  for (const secret of secrets) if (secret) rest = rest.replaceAll(secret, '***');
  return rest;
}

function diagnoseAccess(
  { name, processFailure }: ClientError,
  detail: string,
  { deniedHint, hasProvenVariables }: Attempt,
): Diagnosis | undefined {
  if (hasProvenVariables && ENDED_KEY.test(name)) {
    const reason = `the credentials in the AWS_ variables have expired or were revoked (${name}), so this process needs a restart with new ones`;
    return ['expired', reason, 'omnikv follows the renewals of a credentials file or of a role.'];
  }
  switch (name) {
    case 'CredentialsProviderError':
      if (processFailure !== undefined) {
        const advice = 'Run that program in a terminal to see what it prints or waits for.';
        return ['rejected', `no usable AWS credentials were found: ${processFailure}`, advice];
      }
      return ['rejected', 'no usable AWS credentials were found', `Set ${KEYS}, or attach a role.`];
    case 'InvalidAccessKeyId':
      return ['rejected', 'the access key is unknown', `Check AWS_ENDPOINT_URL, and ${KEYS}.`];
    case 'SignatureDoesNotMatch':
      return ['rejected', 'the secret key does not match the access key', `Check ${KEYS}.`];
    case 'ExpiredToken':
    case 'InvalidToken':
      return [
        'rejected',
        'the session token is invalid or expired',
        'Renew AWS_SESSION_TOKEN, or the credentials file.',
      ];
    case 'AccessDenied':
      return [
        'rejected',
        deniedHint === undefined ? detail : `${detail}; ${deniedHint}`,
        `Check the rights on this path, and ${KEYS}.`,
      ];
    case 'InvalidObjectState':
      return [
        'cold',
        'the object is in cold storage',
        'Thaw it, as with aws s3api restore-object.',
      ];
    default:
      return undefined;
  }
}

/** Recognises a bucket and an endpoint that the user has not separated as the client expects. */
function diagnoseAddress(
  { name }: ClientError,
  { isListing }: Attempt,
  { bucket, endpoint }: BucketSettings,
): Diagnosis | undefined {
  if (name === 'NoSuchKey' && isListing === true) {
    // After `rejected`, a backup would go on without the listing, and be stored under a wrong name.
    const reason = `the server reads the listing as a request for an object, so the endpoint ${endpoint ?? 'of AWS'} probably names a bucket in its host or path`;
    return ['missing', reason, OMIT_BUCKET];
  }
  if (name === 'NoSuchBucket' && PROVIDER_HOST.test(bucket)) {
    const reason = `the bucket ${bucket} does not exist, and its name looks like that of a server`;
    return ['rejected', reason, 'Write s3://BUCKET/PATH, and name the server in AWS_ENDPOINT_URL.'];
  }
  return undefined;
}

/** The hint is part of the message, because an archiver logs no advice. */
function withEndpointHint(
  { name, code = '' }: ClientError,
  diagnosis: Diagnosis,
  { bucket, isBucketInEndpoint }: BucketSettings,
): Diagnosis {
  if (!isBucketInEndpoint || !WRONG_PLACE.test(`${name} ${code}`)) return diagnosis;
  const [failure, reason, advice] = diagnosis;
  const hint = `the endpoint also has the name ${bucket}, so the request may name the bucket twice`;
  return [failure, `${reason}; ${hint}`, `${OMIT_BUCKET} ${advice}`];
}

function diagnose(error: ClientError, detail: string, settings: BucketSettings): Diagnosis {
  const { name, message, code = '' } = error;
  const { bucket, region, endpoint = `AWS in the region ${region}`, proxy } = settings;
  const server = proxy === undefined ? endpoint : `${endpoint} (through the proxy ${proxy})`;
  const status = statusOf(error);
  const address = settings.endpoint === undefined ? 'AWS_REGION' : 'AWS_ENDPOINT_URL';
  if (status === 407)
    return [
      'rejected',
      `the proxy ${proxy} answers 407`,
      'Check the user and password in HTTP_PROXY.',
    ];
  if (name === 'NoSuchKey') return ['missing', 'there is no such object', 'Check the name.'];
  if (name === 'NoSuchBucket') {
    const advice = 'Check its name and AWS_ENDPOINT_URL, or create the bucket.';
    return ['rejected', `the bucket ${bucket} does not exist at ${server}`, advice];
  }
  if (FULL.test(name) || status === 507)
    return ['full', `the bucket is full (${detail})`, 'Free some space, or raise its quota.'];
  if (isTransient(error) || name === 'NoSuchUpload') {
    const reason = `${server} ${status === undefined ? 'cannot be reached' : `answers ${status}`}`;
    return ['unavailable', `${reason} (${detail})`, `Check ${address}, or try again later.`];
  }
  if (saysWrongRegion(`${name} ${message}`)) {
    const actual = error.Region ?? error.$response?.headers?.['x-amz-bucket-region'];
    const advice = `Set AWS_REGION to ${actual ?? "the bucket's region"}.`;
    return ['rejected', `the bucket ${bucket} is not in the region ${region}`, advice];
  }
  if (/CERT|UNABLE_TO_VERIFY/.test(code)) {
    const advice = "Check the address, or name your authority's file in AWS_CA_BUNDLE.";
    return ['rejected', `the certificate of ${server} is not trusted (${detail})`, advice];
  }
  const reason = status === undefined ? detail : `${server} answers ${status} (${detail})`;
  return ['rejected', reason, `Check ${address}, and ${KEYS}.`];
}
