/** Request streams for the tests of the parser and the gateway. */

import {
  RequestParser,
  type Request,
  type RequestError,
} from '../../../../src/features/redis/gateway/resp/request-parser.ts';
import { mutate } from '../../../core/store/wire/mutation.ts';
import { encodeArguments } from '../../../../src/lab/gateway-simulator/process/resp.ts';

export { encodeArguments };

export function encodeCommand(...args: readonly string[]): string {
  return encodeArguments(args);
}

export function parseChunks(
  chunks: Iterable<string>,
  parser = new RequestParser(),
): (Request | RequestError)[] {
  const results = [];
  for (const chunk of chunks) {
    parser.feed(chunk);
    for (let result = parser.next(); result !== undefined; result = parser.next()) {
      results.push(result);
    }
  }
  return results;
}

const SAMPLES = [
  encodeCommand('SET', 'fuzz', 'a\r\nb\x00\xff', 'PX', '1000') + encodeCommand('GET', 'fuzz'),
  encodeCommand('MULTI') + encodeCommand('INCR', 'fuzz') + encodeCommand('EXEC'),
  encodeCommand('HELLO', '3', 'SETNAME', 'x') + encodeCommand('CLIENT', 'INFO') + 'RESET\r\n',
  encodeCommand('COMMAND', 'INFO', 'get') + 'CONFIG GET *o*\r\nINFO server\r\nAUTH a b\r\n',
  `ECHO "a\\x41\\n" 'it\\'s'\r\nPING\n\r\n*0\r\n*-1\r\n${encodeCommand('ECHO', '')}`,
  '*2\r\n$4\r\nECHO\r\n$536870912\r\nabc',
  '*2147483647\r\n$1\r\na\r\n$2097152\r\n',
  '*65536\r\n$2097152\r\nabc',
].map((stream) => Uint8Array.from(Buffer.from(stream, 'latin1')));

export function mutatedStream(random: () => number): string {
  return Buffer.from(mutate(SAMPLES, random)).toString('latin1');
}

/** Cuts a stream into chunks of 1 to 16 bytes. */
export function* randomChunks(stream: string, random: () => number): Generator<string> {
  for (let at = 0; at < stream.length;) {
    yield stream.slice(at, (at += 1 + Math.floor(random() * 16)));
  }
}
