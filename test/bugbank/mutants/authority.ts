/** Incidents in a rotation of the certificate authority. The seeded model catches each of them. */

import type * as World from '../../features/hosts/authority/model-world.ts';
import type { Edit, Mutant } from '../mutant.ts';

const STEPS = 'src/core/store/kv/execute/execute-authority.ts';
const DIRECTORY = 'src/features/hosts/certificates/authority-directory.ts';
const KEEPER = 'src/features/hosts/authority/authority-keeper.ts';
const KEYS = 'src/features/hosts/authority/key-service.ts';

/** `seed` is one at which the model shows the bug. Any change to the model may need another. */
function mutant(id: number, rule: string, title: string, edit: Edit & { seed: number }): Mutant {
  return {
    id,
    title,
    takenFrom: `rule ${rule}`,
    edits: [edit],
    kill: async (load) => {
      const { runRotations } = await load<typeof World>(
        'test/features/hosts/authority/model-world.ts',
      );
      await runRotations(edit.seed);
    },
    unseenBySimulator: 'the simulator has no TLS, so rotations have a model of their own',
  };
}

export const AUTHORITY_MUTANTS: readonly Mutant[] = [
  mutant(300, 'N37', 'the switch does not wait until every node trusts the new authority', {
    file: STEPS,
    find: "if (nodesBehind(state).length > 0) return 'nodesBehind';",
    replace: '',
    seed: 3,
  }),
  mutant(301, 'N37', 'a rotation finishes while a node still presents the old authority', {
    file: STEPS,
    find: 'nodesBehind(state).length === 0 ? finish(',
    replace: 'true ? finish(',
    seed: 1,
  }),
  mutant(302, 'N38', 'a confirmation from an earlier phase counts again', {
    file: STEPS,
    find: 'if (step.phaseIdx !== (phase?.idx ?? 0))',
    replace: "if (step.kind !== 'confirm' && step.phaseIdx !== (phase?.idx ?? 0))",
    seed: 1,
  }),
  mutant(303, 'N39', 'a node that lags takes a shared directory back to an earlier phase', {
    file: DIRECTORY,
    find: 'recorded !== undefined && recorded.idx >= logged.idx ? recorded : logged',
    replace: 'logged',
    seed: 4,
  }),
  mutant(304, 'N39', 'a new node replays the rotations from before its time', {
    file: KEEPER,
    find: 'state.nodes.some(({ pid }) => pid === this.#options.pid) ? state : undefined',
    replace: 'state',
    seed: 1,
  }),
  mutant(305, 'N40', 'a key file is renamed into place before its content is synced', {
    file: 'src/core/base/platform/replace-file.ts',
    find: 'writeNewFile(fileSystem, temporary, bytes, isDurable);',
    replace: 'writeNewFile(fileSystem, temporary, bytes, false);',
    seed: 1,
  }),
  mutant(306, 'N40', 'the switch overwrites the only copy of the old key', {
    file: DIRECTORY,
    find: 'if (isNeeded) this.storeKey(old);',
    replace: '',
    seed: 1,
  }),
  mutant(307, 'N41', 'a node that lags redeems an invitation with the old authority', {
    file: STEPS,
    find: 'presentedIn(authority.phase).id === id',
    replace: 'true',
    seed: 1,
  }),
  mutant(308, 'N41', 'a joining node lets rotate replace an authority that clients already have', {
    file: STEPS,
    find: 'authority.rotation.isReady || nodesBehind(state)',
    replace: 'nodesBehind(state)',
    seed: 1,
  }),
  mutant(309, 'N42', 'a node gives up its certificate before it has signed the next', {
    file: KEEPER,
    find: 'const renewed = await signer.reissue(',
    replace: 'fileSystem.remove(nodeFile); const renewed = await signer.reissue(',
    seed: 1,
  }),
  mutant(310, 'N44', 'a former node fetches the new key', {
    file: KEYS,
    find: 'hasLeft || !nodes.some(({ pid }) => pid === caller.pid)',
    replace: 'hasLeft',
    seed: 2,
  }),
  mutant(311, 'N40', 'a node confirms a phase without using its new files (etcd #11555)', {
    file: KEEPER,
    find: 'await this.#reissue(phase);\n      activate();',
    replace: 'await this.#reissue(phase);',
    seed: 1,
  }),
];
