/** The counters of one gateway that INFO reports and CONFIG RESETSTAT clears. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { copyOf } from '../model/units.ts';

/** Scripts can invent error codes, so only this many are counted apart. */
const MAX_ERROR_CODES = 128;
const ERROR_CODE = /^-(\w{1,32}) /;
/** ioredis and redis-py send this on each new connection, and expect the error from most servers. */
const DECLINED_PROBE = /^-ERR unknown subcommand 'maint_notifications'/i;

export class Totals {
  connections = 0;
  rejectedConnections = 0;
  commands = 0;
  errorReplies = 0;
  /** The error replies that only tell a library that a feature is missing. They are no failures. */
  declinedProbes = 0;
  inputBytes = 0;
  outputBytes = 0;
  readonly errorsByCode = new Map<string, number>();

  /** Counts a command by the RESP bytes of its reply. */
  countReply(bytes: ByteString): void {
    this.commands++;
    if (!bytes.startsWith('-')) return;
    this.errorReplies++;
    if (DECLINED_PROBE.test(bytes)) this.declinedProbes++;
    const code = ERROR_CODE.exec(bytes)?.[1] ?? 'ERR';
    const count = this.errorsByCode.get(code);
    if (count !== undefined) this.errorsByCode.set(code, count + 1);
    else if (this.errorsByCode.size < MAX_ERROR_CODES) this.errorsByCode.set(copyOf(code), 1);
  }

  reset(): void {
    this.connections = this.rejectedConnections = this.commands = this.errorReplies = 0;
    this.declinedProbes = this.inputBytes = this.outputBytes = 0;
    this.errorsByCode.clear();
  }
}
