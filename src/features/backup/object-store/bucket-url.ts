import { OmnikvError } from '../../../core/base/errors.ts';

export interface BucketPath {
  readonly bucket: string;
  /** The key of an object or a prefix, without a slash at either end. It may be empty. */
  readonly path: string;
}

export function isBucketUrl(location: string): boolean {
  return /^s3:\//i.test(location);
}

/** As in AWS's command line, the path is literal text without percent-encoding. */
export function parseBucketUrl(url: string): BucketPath {
  const [, bucket, rest = ''] = /^s3:\/\/(\w[\w.-]*)(\/[^?\p{Cc}]*)?$/iu.exec(url) ?? [];
  const segments = rest.split('/').filter((segment) => segment !== '');
  if (bucket !== undefined && !segments.some((segment) => /^\.\.?$/.test(segment)))
    return { bucket, path: segments.join('/') };
  // The message omits the URL, in which the user may have put a secret.
  const message = 'write a bucket as s3://BUCKET/PATH, without keys, a port, a query, "." or ".."';
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: ['Set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and AWS_ENDPOINT_URL.'],
  });
}

export function formatBucketUrl({ bucket, path }: BucketPath): string {
  return path === '' ? `s3://${bucket}` : `s3://${bucket}/${path}`;
}
