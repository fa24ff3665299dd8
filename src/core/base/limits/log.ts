/** The segment files of the log, their syncs, and the disk space that they need. */

import { KiB, MiB } from './units.ts';

/** The size of one segment file of the log (D16, D19). */
export const DEFAULT_SEGMENT_BYTES = 8 * MiB;
export const MIN_SEGMENT_BYTES = 4 * KiB;
/** Segments are limited because each is read in full when the log is opened. */
export const MAX_SEGMENT_BYTES = 256 * MiB;
/** How many zeros are written at a time when a new segment is preallocated (D16). */
export const FILL_BYTES = MiB;
export const LOG_TAIL_CACHE_BYTES = 16 * MiB;
/** Syncs run on the event loop only while they take no longer than this (R8). */
export const LOOP_SYNC_LIMIT_MS = 2;
/**
 * Syncs move from the worker thread to the event loop once the fast ones outnumber the slow ones by
 * this much (R8).
 */
export const QUICK_SYNC_LEAD = 8;
/** Syncs also leave the event loop if most of them take longer than this there (R8). */
export const USUAL_LOOP_SYNC_MS = 0.6;
/** After that, the event loop is tried again when this many syncs have run on the worker thread. */
export const SYNCS_BETWEEN_TRIALS = 1_000;
/**
 * A Mark is a log record that confirms that the earlier records were synced. An idle node writes
 * one at most this long after a sync (D10).
 */
export const MARK_DELAY_MS = 50;
/**
 * Writes are rejected when the free disk space is below this many segments plus the size of the
 * next snapshot (D19). Three nodes on one disk may each allocate a segment at the same moment.
 */
export const DISK_RESERVE_SEGMENTS = 5;
/**
 * The lower reserve, in segments, below which even deletes and entries from the leader are
 * rejected.
 */
export const LOG_RESERVE_SEGMENTS = 3;

/** An archive reads the log in pages of this size, which a single entry may exceed (R8). */
export const LOG_PAGE_BYTES = 512 * KiB;
/** An archiver that is behind requests this many pages at once. */
export const LOG_PAGES_IN_FLIGHT = 4;
/** The nodes are told this many bytes of an archiver's error and its remedies. */
export const MAX_ARCHIVE_ERROR_BYTES = 1_500;
/** The longest path or URL of an archive that its archiver can report, which is Linux's PATH_MAX. */
export const MAX_ARCHIVE_LOCATION_BYTES = 4_096;
/** A node keeps at most this much compacted log for an archive, and this share of its spare disk (Y2). */
export const DEFAULT_KEPT_LOG_BYTES = 1_024 * MiB;
export const KEPT_LOG_SHARE = 0.1;
/** A node keeps the state before a flush for this long by default, and for at most a year (Y50). */
export const DEFAULT_KEEP_FOR_UNDO_MS = 24 * 60 * 60 * 1_000;
export const MAX_KEEP_FOR_UNDO_MS = 365 * DEFAULT_KEEP_FOR_UNDO_MS;
/** The states before this many flushes may exceed `keep_for_archive_bytes` (Y51). */
export const UNBOUNDED_FLUSH_COUNT = 2;
/** The `keep_for_undo_bytes` of `omnikv dev` with temporary data, which is often stored in memory. */
export const DEV_KEEP_FOR_UNDO_BYTES = 32 * MiB;
/** A node records this many flushes, swaps and replacements, and omits a longer description (Y52). */
export const MAX_RECORDED_CHANGES = 200;
export const MAX_RECORDED_TEXT_LENGTH = 2_048;
/** A node remembers this many archives, and this many of the latest histories of each (Y38). */
export const MAX_ARCHIVES = 8;
export const MAX_REPORTED_HISTORIES = 8;
/** The longest id of an archive or of one of its histories. */
export const MAX_ARCHIVE_ID_BYTES = 64;
/** `status` warns of an archive that is this far behind. */
export const ARCHIVE_WARNING_MS = 60_000;
/** A rehearsal fails for an archive that ends earlier. The archive of an idle cluster advances once a minute. */
export const DEFAULT_MAX_LAG_MS = 300_000;
