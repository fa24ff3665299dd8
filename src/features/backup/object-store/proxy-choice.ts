/** Chooses the proxy for a URL from the variables that curl and AWS's command line follow. */

import { BlockList, isIP } from 'node:net';
import { unescape as decodeLeniently } from 'node:querystring';

import { StoreError } from './store.ts';

type Environment = Readonly<Record<string, string | undefined>>;

export function hasProxy(environment: Environment): boolean {
  return ['http_proxy', 'https_proxy'].some((name) => valueOf(name, environment) !== '');
}

/** Returns undefined for a direct connection. */
export function proxyFor(target: URL, environment: Environment): URL | undefined {
  const name = `${target.protocol.slice(0, -1)}_proxy`;
  const value = valueOf(name, environment);
  const exceptions = valueOf('no_proxy', environment).toLowerCase();
  if (value === '' || exceptions.split(/[\s,]+/).some((each) => matches(target, each)))
    return undefined;
  const url = value.includes('://') ? value : `http://${value}`;
  if (/^https?:/i.test(url) && URL.canParse(url)) return withEncodedLogin(new URL(url));
  // The message omits the value, which may contain a password.
  throw new StoreError('rejected', `${name.toUpperCase()} is not an http:// or https:// URL`, {
    suggestions: [
      `Set it to a URL such as http://proxy:3128, or add ${target.hostname} to NO_PROXY.`,
    ],
  });
}

/** The proxy agents throw for a `%` that begins no escape, which curl sends as it is. */
function withEncodedLogin(proxy: URL): URL {
  proxy.username = encodeURIComponent(decodeLeniently(proxy.username));
  proxy.password = encodeURIComponent(decodeLeniently(proxy.password));
  return proxy;
}

function valueOf(name: string, environment: Environment): string {
  return [environment[name], environment[name.toUpperCase()]].find(Boolean)?.trim() ?? '';
}

/** An exception is `*`, a subnet, or an address or a domain with an optional port. */
function matches(target: URL, exception: string): boolean {
  const host = target.hostname.replace(/^\[|\]$/g, '');
  if (exception === '*' || exception === host) return true;
  const [, network, bits] = /^(.+)\/(\d+)$/.exec(exception) ?? [];
  if (network !== undefined) return isInSubnet(host, network, Number(bits));
  const [, domain, port] = /^(?:\*?\.)?(.+?)(?::(\d+))?$/.exec(exception) ?? [];
  const targetPort = target.port || (target.protocol === 'https:' ? '443' : '80');
  if (domain === undefined || (port ?? targetPort) !== targetPort) return false;
  return target.hostname === domain || (isIP(host) === 0 && host.endsWith(`.${domain}`));
}

function isInSubnet(host: string, network: string, bits: number): boolean {
  const version = isIP(network);
  if (version === 0 || isIP(host) !== version || bits > (version === 4 ? 32 : 128)) return false;
  const family = version === 4 ? 'ipv4' : 'ipv6';
  const subnet = new BlockList();
  subnet.addSubnet(network, bits, family);
  return subnet.check(host, family);
}
