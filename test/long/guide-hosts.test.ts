/** The first two examples of Members and placement run as printed, on hosts made of network namespaces. */

import { expect, it } from 'vitest';

import { codeBlocks } from '../support/console-examples.ts';
import { lacksHosts } from '../support/hosts.ts';
import { SiteDrill, type Typed } from '../support/site-drill.ts';

function exampleAt(index: number): Typed[] {
  const block = codeBlocks('docs/operate/members.md', 'text')[index];
  return Array.from(block!.matchAll(/^(\w+)\$ (.*)/gm), ([, host, line]) => {
    return { host: host!, line: line! };
  });
}

it.skipIf(lacksHosts())(
  'the guides found a cluster in a zone, add a host and remove one',
  async () => {
    const drill = await SiteDrill.createEmpty(4);
    await drill.paste(exampleAt(0));
    await drill.db(1).ok('start');
    await drill.db(1).ok('put', 'order', 'paid');
    const example = exampleAt(1);
    const [invite, join] = example as [Typed, Typed];
    for (const host of ['db2', 'db3'])
      await drill.paste([invite, { host, line: join.line.replace(join.host, host) }]);

    await drill.paste(example);
    expect((await drill.db(4).json('status')).members).toEqual([1, 3, 4]);
    expect(await drill.db(4).ok('status')).toMatch(/\bfra\b/);
    await drill.db(1).ok('crash', 'all');
    expect(await drill.db(4).ok('get', 'order')).toBe('paid');
  },
  1_200_000,
);
