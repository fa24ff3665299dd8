import { setImmediate as settled } from 'node:timers/promises';

import { expect, it } from 'vitest';

import { NO_ACCESS } from '../../../../src/core/store/kv/model/access.ts';
import { NEVER_ROTATED } from '../../../../src/core/store/kv/model/authority.ts';
import { ModelHost } from './model-host.ts';
import { authorityNumber, keyOf, LAYOUT, ModelNode } from './model-node.ts';

it('stops reporting a problem once a confirmation whose reply was lost has taken effect', async () => {
  const current = authorityNumber(1);
  const phase = { idx: 1, name: 'finished', current, next: undefined } as const;
  const inPhase = (confirmed: readonly number[]) => ({
    ...NO_ACCESS,
    nodes: [{ pid: 1, address: undefined, standing: 'member' } as const],
    authority: { ...NEVER_ROTATED, phase, confirmed },
  });
  const host = new ModelHost();
  host.install(LAYOUT.authorityKeyFile, keyOf(current));
  host.install(LAYOUT.authorityFile, current.certificate);
  const node = new ModelNode(1, host, {
    log: [inPhase([]), inPhase([1])],
    later: (work) => settled().then(work),
    beforeChange: () => undefined,
    keyFrom: () => undefined,
    propose: () => {
      node.applyUpTo(1);
      throw new Error('timed out');
    },
  });
  node.start();
  const problems = new Set<string | undefined>();
  for (let turn = 0; turn < 20; turn++) problems.add(await settled().then(problemOfNode));
  expect([...problems]).toContain('timed out');
  expect(problemOfNode()).toBeUndefined();

  function problemOfNode(): string | undefined {
    return node.process?.keeper.problem;
  }
});
