/** The log's messages through two MessagePack libraries, alone and in a row with other transports. */

import { it } from 'vitest';

import {
  BUILT_IN_TRANSPORTS,
  checkTransport,
  routesOf,
  type Transport,
} from '../../core/log/library/transports.ts';
import { requireInstalled } from '../../support/jest.ts';

function transportOf(name: string): Transport {
  const { encode, decode } = requireInstalled(name);
  return (message) => decode(encode(message));
}

const routes = routesOf({
  ...BUILT_IN_TRANSPORTS,
  '@msgpack/msgpack': transportOf('@msgpack/msgpack'),
  msgpackr: transportOf('msgpackr'),
});

it.each(routes.filter(([name]) => name.includes('msgpack')))(
  'every server decides the appended value over %s, or a call throws (Z22)',
  (_, transport) => checkTransport(transport),
);
