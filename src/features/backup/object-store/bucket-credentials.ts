/**
 * AWS's chain of credentials, with two corrections. A profile's `credential_process` gets a timeout,
 * and neither its output nor a known secret reaches a message or a warning.
 */

import { defaultProvider } from '@aws-sdk/credential-provider-node';
import { externalDataInterceptor } from '@smithy/core/config';

import { formatDuration, printable } from '../../../core/base/text.ts';
import { execFile } from '../../../core/base/platform/node/without-execa.ts';
import { withoutSecrets } from './bucket-failures.ts';
import type { networkOptions } from './bucket-network.ts';

/** The program may wait for a person to confirm a login. */
const PROCESS_TIMEOUT_MS = 60_000;
/** After a failure the chain runs the same program once more, which would double the timeout. */
const REPEAT_MS = 1_000;

type Provider = ReturnType<typeof defaultProvider>;
type Keys = Awaited<ReturnType<Provider>>;
type Done = (error: Error | null, output?: { readonly stdout: string }) => void;

interface ProcessFailure {
  readonly command: string;
  readonly reason: string;
  readonly isTimeout: boolean;
  readonly atMs: number;
}

/** The client has one hook for all providers of this process. */
let lastFailure: ProcessFailure | undefined;

/** If the program has failed, the provider's error has the reason in `processFailure`. */
export function credentialsProvider(
  requestHandler: ReturnType<typeof networkOptions>,
  timeoutMs = PROCESS_TIMEOUT_MS,
): (...options: Parameters<Provider>) => Promise<Keys> {
  // The client has no option for a timeout, and uses this in place of `child_process.exec`.
  externalDataInterceptor.interceptToken('exec', (command: string, _options: object, done: Done) =>
    runProcess(command, timeoutMs, done),
  );
  let keys: Keys | undefined;
  const ignore = (): void => undefined;
  // Further arguments are errors, which can hold a request with its headers.
  const warn = (text: unknown): void => {
    const line = withoutSecrets(String(text), secretsOf(keys)).replaceAll(/\s+/g, ' ').trim();
    process.stderr.write(`warning: ${printable(line)}\n`);
  };
  const provider = defaultProvider({
    // By default a process reads the credentials file only once.
    ignoreCache: true,
    clientConfig: { requestHandler },
    logger: { debug: ignore, info: ignore, error: ignore, warn },
  });
  const provide = async (...options: Parameters<Provider>): Promise<Keys> => {
    const startedAtMs = performance.now();
    try {
      return (keys = await provider(...options));
    } catch (error) {
      if (lastFailure === undefined || lastFailure.atMs < startedAtMs) throw error;
      throw Object.assign(error as Error, { processFailure: lastFailure.reason });
    }
  };
  // These properties tell the client that the provider has a cache, and how to clear it.
  const { memoized, invalidate } = Object.getOwnPropertyDescriptors<object>(provider);
  return Object.defineProperties(provide, { memoized: memoized!, invalidate: invalidate! });
}

/** A server may quote the request. The key's id counts too, because users swap it with the secret. */
export function secretsOf(keys: Keys | undefined): (string | undefined)[] {
  return [keys?.sessionToken, keys?.secretAccessKey, keys?.accessKeyId];
}

function runProcess(command: string, timeoutMs: number, done: Done): void {
  const fail = (reason: string, isTimeout: boolean): void => {
    lastFailure = { command, reason, isTimeout, atMs: performance.now() };
    done(new Error(reason));
  };
  const last = lastFailure;
  if (last?.isTimeout && last.command === command && performance.now() < last.atMs + REPEAT_MS) {
    done(new Error(last.reason));
    return;
  }
  // The program stays in this process group, or it could not ask for a code on the terminal.
  const options = { shell: true, timeout: timeoutMs, killSignal: 'SIGKILL' } as const;
  const child = execFile(command, options, (error, stdout) => {
    if (error === null) {
      done(null, { stdout });
      return;
    }
    // Node's message would quote the command and its standard error.
    const isTimeout = error.killed === true && !error.code;
    const outcome = isTimeout
      ? `has not finished within ${formatDuration(timeoutMs)}`
      : `has failed (${error.signal ?? `status ${error.code}`})`;
    fail(`the profile's credential_process ${outcome}`, isTimeout);
  });
  // A program that reads its standard input would wait for the whole timeout.
  child.stdin?.end();
}
