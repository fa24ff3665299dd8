/** Classifies the errors of AWS's client, and names the setting that the user has to correct. */

import { saysWrongRegion } from '../../base/error-texts.js';
import { printable } from '../../base/text.js';
import { StoreError, type StoreFailure } from './store.js';

export interface Settings {
  readonly bucket: string;
  readonly region: string;
  /** Undefined for AWS itself. */
  readonly endpoint: string | undefined;
}

interface ClientError extends Error {
  readonly code?: string;
  readonly Region?: string;
  readonly $metadata?: { readonly httpStatusCode?: number; readonly clockSkewCorrected?: boolean };
  readonly $response?: { readonly headers?: Readonly<Record<string, string>> };
}

type Diagnosis = readonly [failure: StoreFailure, reason: string, advice: string];

const FULL = /Quota|StorageFull|InsufficientStorage|InsufficientCapacity/;
const TRANSIENT =
  /Timeout|SlowDown|Throttl|InternalError|BadDigest|IncompleteBody|OperationAborted|RequestConflict/;
const NETWORK = /^E(?:CONN|HOST|NET|PIPE|TIMEDOUT|NOTFOUND|AI_AGAIN|ADDR|RR_STREAM_PREMATURE)/;
const KEYS = 'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE';
const MAX_DETAIL_LENGTH = 300;

/** Undefined if no server answered. */
export function statusOf(error: unknown): number | undefined {
  return (error as ClientError).$metadata?.httpStatusCode;
}

export function isTransient(error: unknown): boolean {
  const { name, code = '', $metadata } = error as ClientError;
  const status = statusOf(error) ?? 0;
  if (FULL.test(name) || status === 501 || status === 507) return false;
  if (status >= 500 || status === 429 || status === 408) return true;
  return TRANSIENT.test(name) || NETWORK.test(code) || $metadata?.clockSkewCorrected === true;
}

/** The result has no `cause`, because the client's error holds the signed request. */
export function explain(
  what: string,
  thrown: unknown,
  settings: Settings,
  secrets: readonly (string | undefined)[],
): StoreError {
  const error = thrown as ClientError;
  let detail = [error.code ?? error.name, error.message.split('\n')[0]].filter(Boolean).join(': ');
  for (const secret of secrets) if (secret) detail = detail.replaceAll(secret, '***');
  detail = detail.slice(0, MAX_DETAIL_LENGTH);
  const [failure, reason, advice] =
    diagnoseAccess(error, detail) ?? diagnose(error, detail, settings);
  return new StoreError(failure, printable(`${what}: ${reason}`), {
    suggestions: [printable(advice)],
  });
}

function diagnoseAccess({ name }: ClientError, detail: string): Diagnosis | undefined {
  switch (name) {
    case 'CredentialsProviderError':
      // The client's message can quote the output of a profile's credential_process.
      return ['rejected', 'no usable AWS credentials were found', `Set ${KEYS}, or attach a role.`];
    case 'InvalidAccessKeyId':
      return ['rejected', 'the access key is unknown', `Check AWS_ENDPOINT_URL, and ${KEYS}.`];
    case 'SignatureDoesNotMatch':
      return ['rejected', 'the secret key does not match the access key', `Check ${KEYS}.`];
    case 'ExpiredToken':
    case 'InvalidToken':
      return ['rejected', 'the session token is invalid or expired', 'Renew AWS_SESSION_TOKEN.'];
    case 'AccessDenied':
      return ['rejected', detail, `Check the rights on this path, and ${KEYS}.`];
    case 'InvalidObjectState':
      return ['rejected', detail, 'Restore the object from its cold storage class first.'];
    default:
      return undefined;
  }
}

function diagnose(error: ClientError, detail: string, settings: Settings): Diagnosis {
  const { name, message, code = '' } = error;
  const { bucket, region, endpoint: server = `AWS in the region ${region}` } = settings;
  const status = statusOf(error);
  const address = settings.endpoint === undefined ? 'AWS_REGION' : 'AWS_ENDPOINT_URL';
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
    const advice = "Check the address, or name your authority's file in NODE_EXTRA_CA_CERTS.";
    return ['rejected', `the certificate of ${server} is not trusted (${detail})`, advice];
  }
  const reason = status === undefined ? detail : `${server} answers ${status} (${detail})`;
  return ['rejected', reason, `Check ${address}, and ${KEYS}.`];
}
