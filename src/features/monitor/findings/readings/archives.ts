/** Readings of the archives. */

import { advice, omnikv, type Advice } from '../../../../core/base/advice/index.ts';
import type { ArchiveStatus } from '../../../../core/store/wire/node-status.ts';
import {
  archiveErrors,
  archiveProblemOf,
  archiveRemedies,
  isSilent,
  type ArchiveProblem,
} from '../../../backup/admin/archive-health.ts';
import type { Reading } from './reading.ts';
import { ARCHIVE_WARNING_MS } from '../../../../core/base/limits.ts';
import { printable, shellQuote } from '../../../../core/base/text.ts';

export function problem(kind: ArchiveProblem['kind']): Reading {
  return ({ status, overview: { archive } }) => {
    const found = archive && archiveProblemOf(archive);
    if (!archive || found?.kind !== kind) return [];
    // Until this host's archiver runs, the advice is that of `archiverDown`.
    const isAdvised = kind !== 'unknown' && (status.archiver?.state ?? 'running') === 'running';
    // The archiver of a cluster that has just started has had no time to report.
    const isSettled = status.nodes.some(
      (node) => (node.status?.uptimeMs ?? 0) >= ARCHIVE_WARNING_MS,
    );
    const isServiceDown = kind === 'behind' && isSettled && isSilent(archive);
    const occurrence = {
      sentence: found.text,
      actions: isAdvised ? adviceOnSilence(archive) : [],
      isServiceDown,
    };
    const errors = archiveErrors(status);
    // `archiverDown` tells the problem of this host's archiver, with remedies for its supervisor.
    if (errors.length === 0 || (status.archiver?.problem ?? null) !== null) return [occurrence];
    const actions = [...archiveRemedies(archive), ...occurrence.actions];
    return [{ ...occurrence, details: [found.text, ...errors], actions }];
  };
}

function adviceOnSilence(archive: ArchiveStatus): Advice[] {
  const { archives = [] } = archive;
  if (archives.length > 1) {
    return archives.filter(isSilent).map(({ id }) => {
      return advice`the archiver of "${id}" does not report. Start it again, or give this archive up with ${omnikv`backup ${id} --no-archive`}`;
    });
  }
  if (!isSilent(archive)) return [];
  return [
    advice`no archiver reports. Start one: ${{ kind: 'startArchiver', location: archive.location ?? undefined }}, or give the archive up with ${omnikv`backup --no-archive`}`,
  ];
}

/** A stopped cluster needs no archiver. */
export const archiverDown: Reading = ({ status: { archiver }, leader }) => {
  if (archiver === undefined || leader === undefined) return [];
  if (archiver.state === 'down')
    return [
      { sentence: 'the archiver is down', actions: [omnikv`start backup`], isServiceDown: true },
    ];
  if (archiver.problem === null) {
    const sentence = 'omnikv run has not taken the archiver over, so nothing would restart it';
    return archiver.lacksSupervisor ? [{ sentence, actions: [omnikv`logs backup`] }] : [];
  }
  const sentence = 'the archiver cannot work';
  return [
    {
      sentence,
      details: [`${sentence}: ${archiver.problem}`],
      actions: [...(archiver.remedies ?? []), omnikv`logs backup`],
      isServiceDown: archiver.state === 'failing',
    },
  ];
};

export const assertionFailed: Reading = ({ overview: { archive } }) => {
  const count = archive?.assertionFailureCount ?? 0;
  if (count === 0) return [];
  const location = archive?.location;
  const key = location?.isEncrypted ? ['--key-file', 'FILE'] : [];
  const times = count === 1 ? 'once' : `${count} times`;
  return [
    {
      sentence: `an archiver was stopped ${times} by a failed internal check`,
      actions: [omnikv`entries ${location?.path ?? 'ARCHIVE'} --check ${key}`],
    },
  ];
};

/**
 * Finds the archives of earlier clusters that `--keep` no longer asks for. An old archive is the only
 * backup while the current one is behind or failing, so it is not named then.
 */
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
