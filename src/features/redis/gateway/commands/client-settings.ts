/** What a client chooses for its connection with HELLO, SELECT and CLIENT. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { ProtocolVersion } from '../../engine/model/reply.ts';

/** CLIENT REPLY SKIP sets `skipNext`, which becomes `skip` after that command, and then `on`. */
type ReplyMode = 'on' | 'off' | 'skipNext' | 'skip';

export class ClientSettings {
  protocol: ProtocolVersion = 2;
  db = 0;
  replyMode: ReplyMode = 'on';
  isNoEvict = false;
  name: ByteString = '';
  libraryName: ByteString = '';
  libraryVersion: ByteString = '';

  /** Advances the reply mode by one command, and returns whether the client wants its reply. */
  takesReply(): boolean {
    if (this.replyMode === 'on') return true;
    if (this.replyMode !== 'off') this.replyMode = this.replyMode === 'skip' ? 'on' : 'skip';
    return false;
  }

  /** Restores the defaults. As in Redis, RESET keeps the library's name and version. */
  reset(): void {
    this.protocol = 2;
    this.db = 0;
    this.replyMode = 'on';
    this.isNoEvict = false;
    this.name = '';
  }
}
