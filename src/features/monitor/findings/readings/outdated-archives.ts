/** Finds the archives of earlier clusters that `--keep` no longer asks for. */

import { ARCHIVE_WARNING_MS } from '../../../../core/base/limits.ts';
import { printable, shellQuote } from '../../../../core/base/text.ts';
import type { Reading } from './reading.ts';

/** An old archive is the only backup while the current one is behind or failing, so it is not named then. */
export const outdatedArchives: Reading = ({ overview: { archive } }) => {
  if (!archive || archive.isStale === true) return [];
  return (archive.archives ?? []).flatMap(({ ageMs, error, location, outdatedPlaces = [] }) => {
    if (ageMs === null || ageMs >= ARCHIVE_WARNING_MS || error !== null || !location) return [];
    return outdatedPlaces.map((place) => ({
      sentence: printable(`an earlier cluster's archive in ${place} is older than --keep`),
      actions: [printable(adviseRemoval(place, location.host))],
    }));
  });
};

/** The current archive is in a folder below the first cluster's, so the commands must not descend. */
function adviseRemoval(place: string, host: string): string {
  if (place.startsWith('s3://')) {
    const filters = "--exclude '*' --include '*.snapshot' --include '*.log' --exclude '*/*'";
    return `if you no longer need it, run: aws s3 rm ${shellQuote(`${place}/`)} --recursive ${filters}`;
  }
  const filters =
    "-maxdepth 1 -type f '(' -name '*.snapshot' -o -name '*.log' -o -name '*.end' ')'";
  return `if you no longer need it, run on ${host}: find ${shellQuote(`${place}/`)} ${filters} -delete`;
}
