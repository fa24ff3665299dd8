/** Unix socket endpoints in the form that a client or a link expects. */

import { unixEndpoint, type Endpoints } from '../../src/core/base/endpoint.ts';

export function endpointsOf(paths: Readonly<Record<number, string>>): Endpoints {
  return new Map(
    Object.entries(paths).map(([pid, path]) => [Number(pid), () => unixEndpoint(path)]),
  );
}
