import type { DirectoryOptions, Kv } from '../../runtime/client/kv/kv.js';
import type { Client, SocketOptions } from '../compat/client-types.js';
import { connect as connectClient, type ConnectOptions } from './connect.js';

/** Returns a handle on a cluster, exactly as `connect` of `omnikv/client` does. */
export function connect(
  options?: string | (DirectoryOptions & { readonly clusterId?: undefined }),
): Promise<Kv>;
/**
 * This signature is the last one, so that `ReturnType<typeof connect>` is still `Client`.
 *
 * @deprecated Use `await connect({ dir })`, which returns a `Kv`.
 */
export function connect(options: SocketOptions): Client;
export function connect(options: ConnectOptions | string = {}): Promise<Kv> | Client {
  return connectClient(typeof options === 'string' ? { url: options } : options);
}
