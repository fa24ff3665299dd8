/** Adapts a program's options and storage for the protocol, which copies and checks nothing itself. */

import { copyEntryValue, copyValue } from '../storage/format/copy-value.ts';
import { MemoryStorage } from '../storage/memory-storage.ts';
import { areEntriesEqual } from '../omnipaxos/model/entry-equality.ts';
import { plainStopSigns, type StopSigns } from '../omnipaxos/model/stop-sign.ts';
import type { Storage } from '../omnipaxos/model/storage-port.ts';
import type { OmniPaxosOptions } from '../omnipaxos/omnipaxos.ts';
import type { LibraryOptions } from '../omnipaxos/model/options.ts';
import type { Copy, EntryCopying } from './copy-message.ts';
import { entryComparison } from './entry-comparison.ts';
import { checkStopSign } from './stop-sign-codec.ts';

export function entryCopier<T>(storage: Storage<T>): Copy<T> {
  if (storage.copyEntry === undefined) return copyEntryValue;
  return (entry) => {
    try {
      return storage.copyEntry?.(entry) as T;
    } catch (error) {
      // Pass an unstorable entry through, so that the protocol rejects it with a more precise
      // error.
      if (!canStore(storage, entry)) return entry;
      throw error;
    }
  };
}

function canStore<T>(storage: Storage<T>, entry: T): boolean {
  try {
    storage.sizeOf(entry);
    return true;
  } catch {
    return false;
  }
}

/** Reads field by field, because the options may be getters of a class. */
export function copyOptions<T>(
  options: OmniPaxosOptions<T>,
  storage: Storage<T>,
  library: LibraryOptions<T>,
): OmniPaxosOptions<T> {
  const copyEntry = entryCopier(storage);
  const ownEquality = options.isEqualEntry;
  const isEqualEntry = ownEquality && acceptingCopies(ownEquality, copyEntry);
  return {
    configurationId: options.configurationId,
    pid: options.pid,
    peers: [...options.peers],
    isJoining: options.isJoining,
    flexibleQuorum: copyValue(options.flexibleQuorum),
    leaderPriority: options.leaderPriority,
    electionTickTimeout: options.electionTickTimeout,
    resendMessageTickTimeout: options.resendMessageTickTimeout,
    flushBatchTickTimeout: options.flushBatchTickTimeout,
    batchSize: options.batchSize,
    isEqualEntry,
    comparison: entryComparison(isEqualEntry, copyEntry),
    stopSigns: checkedStopSigns(options.stopSigns, storage),
    areMessagesChecked: options.areMessagesChecked,
    clusterName: options.clusterName,
    library,
  } satisfies Record<keyof OmniPaxosOptions<T>, unknown>;
}

/**
 * Wraps a program's equality function. One that compares by identity cannot recognise a copy, so
 * such entries are compared by content instead.
 */
function acceptingCopies<T>(isEqual: (a: T, b: T) => boolean, copyEntry: Copy<T>) {
  return (a: T, b: T): boolean =>
    isEqual(a, b) || (!isEqual(a, copyEntry(a)) && areEntriesEqual(a, b));
}

/** Makes `reconfigure` throw, before it proposes anything, if the storage would alter its stop sign. */
function checkedStopSigns<T>(own: StopSigns<T> | undefined, storage: Storage<T>): StopSigns<T> {
  const stopSigns = own ?? plainStopSigns<T>();
  return {
    of: own === undefined ? stopSigns.of : (entry) => own.of(entry),
    entryOf: (stopSign) => {
      const entry = stopSigns.entryOf(stopSign);
      checkStopSign(stopSign, stopSigns, () =>
        storage.copyEntry ? storage.copyEntry(entry) : entry,
      );
      return entry;
    },
  };
}

export function messageCopying<T>(storage: Storage<T>, stopSigns: StopSigns<T>): EntryCopying<T> {
  const copy = entryCopier(storage);
  // Any other storage, including a subclass, may change its entries or give them to the program.
  if (storage.constructor === MemoryStorage) return { copyEntry: copy, canShare: true };
  const copyEntry = (entry: T): T => {
    // The leader has checked only its own codec, which may be newer than this server's.
    const stopSign = stopSigns.of(entry);
    if (stopSign !== undefined) checkStopSign(stopSign, stopSigns, () => copy(entry));
    return copy(entry);
  };
  return { copyEntry, canShare: false };
}
