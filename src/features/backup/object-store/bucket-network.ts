/**
 * The connections of AWS's client, which by itself knows neither proxies nor AWS_CA_BUNDLE.
 *
 * The client uses them for the bucket and for the services that issue a role's credentials. It asks
 * the credential endpoints of an instance or a container through connections of its own, which is
 * right, because a proxy would reach its own host's endpoint.
 */

import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { Agent as HttpAgent, type ClientRequest } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import { isIPv6 } from 'node:net';
import type { Duplex } from 'node:stream';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';

import { Agent, type AgentConnectOpts } from 'agent-base';
import debug from 'debug';
import { HttpProxyAgent } from 'http-proxy-agent';
import { HttpsProxyAgent } from 'https-proxy-agent';

import { reasonOf } from '../../../core/base/errors.ts';
import { hasProxy, proxyFor } from './proxy-choice.ts';
import { StoreError } from './store.ts';

const TIMEOUTS = { connectionTimeout: 10_000, socketTimeout: 30_000 };

type Scheme = 'http' | 'https';

interface Trust {
  readonly ca?: string;
}

/** Returns the options of the client's `requestHandler`. */
export function networkOptions(): typeof TIMEOUTS & {
  readonly httpAgent?: HttpAgent;
  readonly httpsAgent?: HttpAgent;
} {
  const trust = readTrust(process.env.AWS_CA_BUNDLE);
  if (hasProxy(process.env)) {
    silenceProxyAgents();
    const [httpAgent, httpsAgent] = [
      new RoutingAgent('http', trust),
      new RoutingAgent('https', trust),
    ];
    return { ...TIMEOUTS, httpAgent, httpsAgent };
  }
  if (trust.ca === undefined) return TIMEOUTS;
  // If the client got only the agent's options, it would drop them for large uploads.
  return { ...TIMEOUTS, httpsAgent: new HttpsAgent({ keepAlive: true, ...trust }) };
}

/** With `DEBUG=*`, the agents would print the proxy's password, and requests with their session token. */
function silenceProxyAgents(): void {
  const names = ['http-proxy-agent', 'https-proxy-agent'].filter((name) => debug.enabled(name));
  if (names.length > 0) debug.enable([debug.disable(), ...names.map((name) => `-${name}`)].join());
}

/** As in AWS's command line, the file replaces the usual authorities. */
function readTrust(path: string | undefined): Trust {
  if (path === undefined || path === '') return {};
  try {
    const ca = readFileSync(path, 'utf8');
    // TLS ignores a file without a certificate, and would then blame the server.
    new X509Certificate(ca);
    return { ca };
  } catch (cause) {
    throw new StoreError('rejected', `cannot use AWS_CA_BUNDLE=${path}: ${reasonOf(cause)}`, {
      suggestions: ['Name a readable file with certificates in the PEM format.'],
    });
  }
}

/** Decides for each host, because NO_PROXY may exempt the bucket but not the service for roles. */
// eslint-disable-next-line eslint-js/no-restricted-syntax -- An agent must inherit from Node's.
class RoutingAgent extends Agent {
  readonly #scheme: Scheme;
  readonly #trust: Trust;
  readonly #direct: HttpAgent;

  constructor(scheme: Scheme, trust: Trust) {
    super({ keepAlive: true });
    this.#scheme = scheme;
    this.#trust = trust;
    this.#direct = new (scheme === 'http' ? HttpAgent : HttpsAgent)({ keepAlive: true, ...trust });
  }

  /** The base class guesses this from the call stack, and then finds no idle connection again. */
  override isSecureEndpoint(): boolean {
    return this.#scheme === 'https';
  }

  async connect(request: ClientRequest, options: AgentConnectOpts): Promise<Duplex | HttpAgent> {
    const host = isIPv6(options.host!) ? `[${options.host}]` : options.host;
    const proxy = proxyFor(new URL(`${this.#scheme}://${host}:${options.port}`), process.env);
    if (proxy === undefined) return this.#direct;
    if (options.secureEndpoint) return await this.#tunnel(proxy, request, options);
    // This agent completes a request's URL only on a new connection, so it must not keep one.
    return new HttpProxyAgent(proxy, { ...this.#trust, keepAlive: false });
  }

  async #tunnel(proxy: URL, request: ClientRequest, options: AgentConnectOpts): Promise<Duplex> {
    // The client's timeout cannot close the socket to a proxy that never answers.
    const stalled = new AbortController();
    const timer = setTimeout(() => stalled.abort(), TIMEOUTS.connectionTimeout);
    const agentOptions = { ...this.#trust, keepAlive: true, signal: stalled.signal };
    const agent = new HttpsProxyAgent(proxy, agentOptions);
    let status = 0;
    agent.once('proxyConnect', ({ statusCode }: { statusCode: number }) => (status = statusCode));
    const tls = {
      ...this.#trust,
      // For a server without a host name, TLS would compare the certificate with the proxy's name.
      checkServerIdentity: (_: string, certificate: PeerCertificate) =>
        checkServerIdentity(options.host!, certificate),
    };
    const socket = await agent
      .connect(request, { ...options, ...tls })
      .catch((error: unknown) => {
        // The agent throws for a response that is neither a success nor an error, such as a redirect.
        if (status !== 0 && status !== 200) return undefined;
        throw (error as NodeJS.ErrnoException).code === undefined || stalled.signal.aborted
          ? outage('has not answered')
          : error;
      })
      .finally(() => clearTimeout(timer));
    if (status === 200) return socket!;
    // The agent would present the proxy's response as the bucket's.
    if (status >= 500 || status === 429) throw outage(`answers ${status}`);
    const target = `${options.host}:${options.port}`;
    throw new StoreError('rejected', `the proxy ${proxy.origin} answers ${status} for ${target}`, {
      suggestions: [`Check the user and password in HTTPS_PROXY, or add the host to NO_PROXY.`],
    });
  }
}

/** The code makes the request count as one that can be repeated. */
function outage(what: string): Error {
  return Object.assign(new Error(`the proxy ${what}`), { code: 'ECONNABORTED' });
}
