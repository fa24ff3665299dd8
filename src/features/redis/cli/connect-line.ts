/** The shell line that gives an application the URL of a gateway, without printing the password. */

import { readFileSync, statSync } from 'node:fs';
import { relative } from 'node:path';

import { formatEndpoint } from '../../../core/base/endpoint.ts';
import { printable, shellQuote } from '../../../core/base/text.ts';
import { workingDirectory } from '../../../core/base/platform/surroundings.ts';
import type { ConfiguredPort } from '../cluster/port-setup.ts';

const VARIABLE = 'OMNIKV_REDIS_PASSWORD';
/** The characters that every client reads from a URL as they are. */
const UNRESERVED = /^[\w.~-]+$/;

export function howToConnect(
  { endpoint, hasTls, passwordFile }: Omit<ConfiguredPort, 'isChanged'>,
  variable = process.env[VARIABLE] ?? '',
): string {
  const login =
    passwordFile === undefined ? '' : `default:${passwordWord(passwordFile, variable)}@`;
  const scheme = hasTls ? 'rediss' : 'redis';
  return printable(`export REDIS_URL=${scheme}://${login}${formatEndpoint(endpoint)}`);
}

/** Returns shell code that expands to the password, percent-encoded if it needs that. */
function passwordWord(file: string, variable: string): string {
  const encoded = (value: string, input = '') =>
    `"$(node -p 'encodeURIComponent(${value})'${input})"`;
  if (variable !== '')
    return UNRESERVED.test(variable) ? `$${VARIABLE}` : encoded(`process.env.${VARIABLE}`);
  const path = shellQuote(relative(workingDirectory(), file));
  if (isPlainFile(file)) return `$(cat ${path})`;
  // Like the gateway, this drops a byte-order mark and the line ending.
  const line = String.raw`fs.readFileSync(0, "utf8").replace(/^\uFEFF|\r?\n$/g, "")`;
  return encoded(line, ` < ${path}`);
}

/** A pipe is not read, because that would empty it. */
function isPlainFile(file: string): boolean {
  try {
    return (
      statSync(file).isFile() && UNRESERVED.test(readFileSync(file, 'utf8').replace(/\n$/, ''))
    );
  } catch {
    return false;
  }
}
