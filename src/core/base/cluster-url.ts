/**
 * The URL of a cluster: `omnikv://HOST[:PORT],HOST[:PORT]?credentials=FILE`. The WHATWG parser
 * rejects a list of hosts, so this file parses it by hand.
 */

import { readTcpEndpoint, type TcpEndpoint } from './endpoint.ts';
import { OmnikvError } from './errors.ts';

const MAX_SEEDS = 64;

export interface ClusterUrl {
  /** The addresses to try first. Each may lead to any node of the cluster. */
  readonly seeds: readonly TcpEndpoint[];
  /** The PEM file with the client's key, its certificate and the authority's certificate. */
  readonly credentialsPath: string;
}

/** Throws `OMNIKV_USAGE`. The error never repeats the URL, in case a user put a secret into it. */
export function parseClusterUrl(text: string): ClusterUrl {
  const match = /^omnikv:\/\/([^/?#]*)([^?#]*)(?:\?([^#]*))?(#.*)?$/is.exec(text);
  if (match === null) throw invalid('it must begin with omnikv://');
  const [, hosts = '', path = '', query = '', fragment] = match;
  if (path !== '' && path !== '/') throw invalid('it must not have a path');
  if (fragment !== undefined) throw invalid('it must not have a fragment; write # as %23');
  return { seeds: readSeeds(hosts), credentialsPath: readCredentialsPath(query) };
}

function readSeeds(hosts: string): readonly TcpEndpoint[] {
  if (hosts === '') throw invalid('it names no host');
  const texts = hosts.split(',');
  if (texts.length > MAX_SEEDS) throw invalid(`it names more than ${MAX_SEEDS} hosts`);
  return texts.map((host, index) => {
    const seed = readTcpEndpoint(host);
    if (typeof seed === 'string') throw invalid(`host ${index + 1}: ${seed}`);
    return seed;
  });
}

/** Does not use `URLSearchParams`, which would turn a plus sign in the path into a space. */
function readCredentialsPath(query: string): string {
  const encoded = /^credentials=([^&]+)$/.exec(query)?.[1];
  if (encoded === undefined) throw invalid('it needs exactly one parameter, credentials=FILE');
  let path: string;
  try {
    path = decodeURIComponent(encoded);
  } catch {
    throw invalid('the path of the credentials has an invalid escape; write % as %25');
  }
  if (/[\0\n]|PRIVATE KEY/.test(path)) throw invalid('credentials must be the path of a file');
  return path;
}

function invalid(reason: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', `the cluster URL is invalid: ${reason}`, {
    suggestions: ['Write omnikv://db1.example,db2.example:16664?credentials=/path/client.pem'],
  });
}
