/** Incidents in which clients and archives follow a restore. */

import { expect } from 'vitest';

import type * as Watch from '../../features/hosts/renewal/credential-scenarios.ts';
import type * as Certificates from '../../features/hosts/authority/old-certificates.ts';
import type * as Pointers from '../../features/backup/archive/pointer-scenarios.ts';
import type * as Kept from '../../features/backup/snapshots/kept-clients.ts';
import type { Edit, Mutant } from '../mutant.ts';

const RENEWALS = 'src/features/hosts/authority/successor-renewals.ts';

function mutant(
  id: number,
  rule: string,
  title: string,
  { kill, ...edit }: Edit & Pick<Mutant, 'kill'>,
): Mutant {
  const unseenBySimulator = 'the simulator has no TLS, and restores no cluster under its clients';
  return { id, title, takenFrom: `rule ${rule}`, edits: [edit], kill, unseenBySimulator };
}

const checkCertificates: Mutant['kill'] = async (load) => {
  const table = await load<typeof Certificates>(
    'test/features/hosts/authority/old-certificates.ts',
  );
  for (const row of table.OLD_CERTIFICATE_ROWS) await table.checkOldCertificate(row);
};

export const SUCCESSOR_MUTANTS: readonly Mutant[] = [
  mutant(
    327,
    'N47',
    'a restored cluster renews the certificate of a cluster that it has not replaced',
    {
      file: RENEWALS,
      find: 'if (!isRenewed) this.#requirePredecessor(identity.clusterId);',
      replace: '',
      kill: checkCertificates,
    },
  ),
  mutant(328, 'N47', 'a revoked certificate is renewed because its name was given out again', {
    file: 'src/features/hosts/authority/client-renewal.ts',
    find: '({ serial }) => serial === identity.serial',
    replace: '({ name }) => name === identity.name',
    kill: checkCertificates,
  }),
  mutant(329, 'N48', 'a gateway leaves its cluster during an ordinary outage', {
    file: 'src/features/hosts/renewal/credential-keeper.ts',
    find: 'facts.withoutQuorumForMs >= SUCCESSOR_WAIT_MS',
    replace: 'facts.withoutQuorumForMs > 0',
    kill: async (load) => {
      const { keepIn, QUORUM, NO_QUORUM } = await load<typeof Watch>(
        'test/features/hosts/renewal/credential-scenarios.ts',
      );
      const { movedAtMs } = await keepIn({
        contactAt: (nowMs) => (nowMs % 30_000 === 0 ? QUORUM : NO_QUORUM),
      });
      expect(movedAtMs).toBeUndefined();
    },
  }),
  mutant(330, 'N50', "an open rotation's next authority counts whichever one the restore keeps", {
    file: 'src/features/backup/snapshots/kept-authority.ts',
    find: 'if ((known.phase?.current.id ?? known.inheritedId) !== keptId) return undefined;',
    replace: '',
    kill: async (load) => {
      await (
        await load<typeof Kept>('test/features/backup/snapshots/kept-clients.ts')
      ).checkDroppedRotation();
    },
  }),
  mutant(331, 'Y37', 'a second restore silently takes the archive from before the first', {
    file: 'src/features/backup/archive/successor-places.ts',
    find: '? successors.length === 0 :',
    replace: '? true :',
    kill: async (load) => {
      const scenarios = await load<typeof Pointers>(
        'test/features/backup/archive/pointer-scenarios.ts',
      );
      await scenarios.checkPointersInDirectory();
    },
  }),
];
