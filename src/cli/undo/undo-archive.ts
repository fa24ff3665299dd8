/** Finds the archive of `omnikv undo` in the reports that the archivers have sent to the nodes. */

import { hostname } from 'node:os';

import { advice, again, elsewhere, type Advice } from '../../core/base/advice/index.js';
import { OmnikvError } from '../../core/base/errors.js';
import { printable } from '../../core/base/text.js';
import { explainCluster } from '../../core/management/admin/index.js';
import type { ReachedCluster } from '../../core/management/cluster/index.js';
import { importInstead, isArchive } from '../../core/tools/archive/index.js';
import { isBucketUrl } from '../../core/tools/object-store/index.js';
import type { KeyFileFlags } from '../base/key-file-flag.js';
import type { Output } from '../terminal/output.js';
import { runStep } from '../terminal/progress.js';

export async function findOwnArchive(
  cluster: ReachedCluster,
  flags: KeyFileFlags,
  output: Output,
): Promise<string> {
  const { archive } = await runStep(output, 'asking the nodes', () => explainCluster(cluster, {}));
  if (archive === undefined) throw unknown('no node says where the archive is');
  if (archive === null || archive.isInherited) {
    throw new OmnikvError('OMNIKV_USAGE', 'the cluster has no archive; nothing was replaced', {
      suggestions: [advice`To go back to a backup file: ${importBackup('FILE')}`],
    });
  }
  const locations = (archive.archives ?? [])
    .toSorted((a, b) => (a.ageMs ?? Number.MAX_VALUE) - (b.ageMs ?? Number.MAX_VALUE))
    .flatMap((each) => each.location ?? []);
  // A directory on a shared volume has the same path on other hosts. The undo checks whose archive it is.
  const accessible = locations.find(({ path }) => isBucketUrl(path) || isArchive(path));
  const location = accessible ?? locations.at(0);
  if (location === undefined) throw unknown('no archiver has reported where the archive is');
  const { path, host, isEncrypted } = location;
  if (accessible === undefined) {
    const lacksKey = isEncrypted && flags['key-file'] === undefined;
    const command = again(lacksKey ? { 'key-file': 'FILE' } : {}, { args: [path] });
    const message = printable(
      `the archive is ${path} on ${host}, which this command cannot read; nothing was replaced`,
    );
    const suggestion =
      host === hostname()
        ? advice`Run it as the archiver's user: ${command}`
        : advice`On ${printable(host)}: ${elsewhere(command)}`;
    throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: [suggestion] });
  }
  output.note(`the archive is ${printable(path)}`);
  return path;
}

/** A backup file has only one state, so the undo's moment does not apply to it. */
export function importBackup(path: string): Advice {
  return importInstead(path, {
    at: false,
    clock: false,
    before: false,
    history: false,
    cluster: false,
  });
}

function unknown(problem: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', `${problem}; nothing was replaced`, {
    suggestions: [advice`Name its directory or bucket: ${again({}, { args: ['ARCHIVE'] })}`],
  });
}
