/**
 * The decision table for what recovery may find where it expects the next record (D21, D24).
 *
 * An invalid record is either torn or corrupt. A torn record comes from a crash during a write that
 * was never acknowledged, so it is safe to truncate. A corrupt record had been synced and may have
 * been acknowledged, so the log is rejected and never repaired. When in doubt, the answer is
 * corrupt. In the table, '-' matches any value. Exactly one row matches each possible case, which a
 * test checks by enumeration.
 */

/** What the scan found where the next record should begin. */
export interface RecoveryCase {
  readonly segment: 'notLast' | 'last';
  /** `zero` means that all bytes of the header are zero, as in space that was never written. */
  readonly header: 'ok' | 'bad' | 'zero';
  /** The state of the body, or `none` if the header is not valid. */
  readonly body: 'ok' | 'bad' | 'none';
  /**
   * Whether the record continues the log: it has the next log sequence number (lsn), and the
   * checksum of the previous record's header (the chain) (D6, D9). This is `none` if the record is
   * invalid.
   */
  readonly order: 'ok' | 'broken' | 'none';
  /** Whether a later valid header says that this record had been synced (D10, D21). */
  readonly laterProof: 'yes' | 'no';
  /** Whether the previous record marks a clean shutdown, which rules out a torn write (D20). */
  readonly cleanMark: 'yes' | 'no';
  /** Whether the rest of the segment, from here on, is all zero. */
  readonly rest: 'zero' | 'nonZero';
}

export type RecoveryDecision =
  | 'accept'
  | 'endOfLog'
  /** Recovery truncates the log here, saves the removed bytes in a `.torn` file, and warns. */
  | 'tornTail'
  | 'corrupt'
  /** Corrupt, and the header still says which entries are lost. */
  | 'corruptIdentityKnown'
  /** Zeros in the place of a synced record. */
  | 'hole'
  /** A jump in lsn or a break in the chain. */
  | 'outOfOrder';

type Pattern = { readonly [K in keyof RecoveryCase]: RecoveryCase[K] | '-' };
export type RecoveryRow = Pattern & { readonly decision: RecoveryDecision };

function row(
  cells: readonly [
    Pattern['segment'],
    Pattern['header'],
    Pattern['body'],
    Pattern['order'],
    Pattern['laterProof'],
    Pattern['cleanMark'],
    Pattern['rest'],
  ],
  decision: RecoveryDecision,
): RecoveryRow {
  const [segment, header, body, order, laterProof, cleanMark, rest] = cells;
  return { segment, header, body, order, laterProof, cleanMark, rest, decision };
}

// prettier-ignore
export const RECOVERY_TABLE: readonly RecoveryRow[] = [
  // segment    header  body    order     proof  clean  rest        decision
  row(['-',       'ok',   'ok',   'ok',     '-',   '-',   '-'],       'accept'),
  row(['-',       'ok',   'ok',   'broken', '-',   '-',   '-'],       'outOfOrder'),

  row(['notLast', 'bad',  '-',    '-',      '-',   '-',   '-'],       'corrupt'),
  row(['notLast', 'ok',   'bad',  '-',      '-',   '-',   '-'],       'corruptIdentityKnown'),
  row(['notLast', 'zero', '-',    '-',      '-',   '-',   'zero'],    'endOfLog'),
  row(['notLast', 'zero', '-',    '-',      '-',   '-',   'nonZero'], 'hole'),

  row(['last',    'bad',  '-',    '-',      'yes', '-',   '-'],       'corrupt'),
  row(['last',    'ok',   'bad',  '-',      'yes', '-',   '-'],       'corruptIdentityKnown'),
  row(['last',    'zero', '-',    '-',      'yes', '-',   '-'],       'hole'),

  row(['last',    'bad',  '-',    '-',      'no',  'yes', '-'],       'corrupt'),
  row(['last',    'ok',   'bad',  '-',      'no',  'yes', '-'],       'corruptIdentityKnown'),
  row(['last',    'zero', '-',    '-',      'no',  'yes', 'nonZero'], 'corrupt'),

  row(['last',    'bad',  '-',    '-',      'no',  'no',  '-'],       'tornTail'),
  row(['last',    'ok',   'bad',  '-',      'no',  'no',  '-'],       'tornTail'),
  // The sectors of one write may reach the disk in any order, so a later one may survive alone.
  row(['last',    'zero', '-',    '-',      'no',  'no',  'nonZero'], 'tornTail'),

  row(['last',    'zero', '-',    '-',      'no',  '-',   'zero'],    'endOfLog'),
];

const COLUMNS = [
  'segment',
  'header',
  'body',
  'order',
  'laterProof',
  'cleanMark',
  'rest',
] as const satisfies readonly (keyof RecoveryCase)[];

export function matchingRows(found: RecoveryCase): readonly RecoveryRow[] {
  return RECOVERY_TABLE.filter((candidate) =>
    COLUMNS.every((column) => candidate[column] === '-' || candidate[column] === found[column]),
  );
}

/** Returns the decision for a case. A missing row would be a bug, so it counts as corrupt. */
export function decide(found: RecoveryCase): RecoveryDecision {
  return matchingRows(found)[0]?.decision ?? 'corrupt';
}
