/** Mutants of the chart's update Job, and of the archiver's enrolment. */

import assert from 'node:assert/strict';

import type * as EnrollingMemberModule from '../../support/enrolling-member.ts';
import type * as FakeKubernetesModule from '../../support/fake-kubernetes.ts';
import type { Load, Mutant } from '../mutant.ts';

const UPDATE = 'src/features/hosts/kubernetes/update-pods.ts';
const NO_KUBERNETES = 'the simulator has no pods';

const loadKubernetes = (load: Load) =>
  load<typeof FakeKubernetesModule>('test/support/fake-kubernetes.ts');

export const KUBERNETES_MUTANTS: readonly Mutant[] = [
  {
    id: 316,
    title: "an enrolment revokes the Redis user that has the archiver's name",
    takenFrom: 'rule N61',
    edits: [
      {
        file: 'src/features/hosts/access/enrolment-service.ts',
        find: '    if (users.some((user) => user.name === name)) {',
        replace:
          "    if (users.length > 0) await requests.change({ kind: 'revoke', name });\n    if (false) {",
      },
    ],
    unseenBySimulator: 'the simulator has no founding token',
    async kill(load) {
      const { EnrollingMember } = await load<typeof EnrollingMemberModule>(
        'test/support/enrolling-member.ts',
      );
      const [member, name] = [new EnrollingMember(), `archiver-${'0'.repeat(16)}`];
      member.addUser(name);
      await member.ask(name).catch(() => undefined);
      assert.equal(member.log.state.users?.length, 1);
    },
  },
  {
    id: 317,
    title: 'an update evicts an unready pod while another one is down',
    takenFrom: 'rule N62',
    edits: [{ file: UPDATE, find: ' && down.length === 1', replace: '' }],
    unseenBySimulator: NO_KUBERNETES,
    async kill(load) {
      const cluster = new (await loadKubernetes(load)).FakeKubernetes({ from: 'broken' });
      cluster.hasBudget = false;
      await cluster.update();
      assert.deepEqual(cluster.secondLosses, []);
    },
  },
  {
    id: 318,
    title: 'an update does not wait for a new pod that is not ready',
    takenFrom: 'rule N62',
    edits: [
      {
        file: UPDATE,
        find: "({ state }) => state !== 'ready'",
        replace: "({ state, revision }) => state !== 'ready' && revision !== set.revision",
      },
    ],
    unseenBySimulator: NO_KUBERNETES,
    async kill(load) {
      const cluster = new (await loadKubernetes(load)).FakeKubernetes({ to: 'broken' });
      cluster.hasBudget = false;
      await cluster.update();
      assert.deepEqual(cluster.evicted, ['kv-0']);
    },
  },
];
