/** Tells the places of archives apart (Y39). */

import { createHash } from 'node:crypto';
import { hostname } from 'node:os';

import { isBucketUrl } from '../object-store/index.ts';

/** The same path on two hosts, or the same bucket at two providers, is not the same archive. */
export function placeOf(location: string): string {
  const where = isBucketUrl(location) ? (process.env.AWS_ENDPOINT_URL ?? '') : hostname();
  return `${where} ${location.replace(/\/$/, '')}`;
}

/** The id is a digest, because it appears in metrics and an endpoint may contain a secret. */
export function archiveIdOf(location: string): string {
  const endpoint = isBucketUrl(location) ? (process.env.AWS_ENDPOINT_URL_S3 ?? '') : '';
  return createHash('sha256').update(endpoint).update(placeOf(location)).digest('hex').slice(0, 12);
}
