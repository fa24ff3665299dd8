import { expect, it } from 'vitest';

import { loopbackWarning } from '../../../../src/features/hosts/cluster/loopback-name.ts';
import { parseNetwork } from '../../../../src/core/config/network-config.ts';

function warningFor(listen: string, address: string | Error): Promise<string | undefined> {
  const addressOf = () =>
    typeof address === 'string' ? Promise.resolve(address) : Promise.reject(address);
  return loopbackWarning(parseNetwork(listen, undefined), { name: 'DB1', addressOf });
}

it("warns if the machine's own name leads to a loopback address, and only then", async () => {
  expect(await warningFor('db1.example:7', '127.0.1.1')).toContain(
    'set listen = "[::]:7" and advertise = "db1.example:7"',
  );
  const others = [
    warningFor('db1', '10.0.0.1'),
    warningFor('db1', new Error('not found')),
    warningFor('localhost', '127.0.0.1'),
  ];
  expect(await Promise.all(others)).toEqual([undefined, undefined, undefined]);
});
