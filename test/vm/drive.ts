/**
 * A drive with a volatile write cache, which QEMU reaches over the NBD protocol.
 *
 * Killing QEMU loses only the guest's memory. An image file would keep every write that left the
 * guest, and omnikv writes its log with O_DIRECT, so a missing flush would go unnoticed. This drive
 * remembers what each block held at the last flush, and a power cut can return the block to that.
 */

import { createServer, type Server, type Socket } from 'node:net';

const SIZE_BYTES = 2 ** 30;
/** The drive never tears a write within a block. */
const BLOCK_BYTES = 4096;

const GREETING = Buffer.from('NBDMAGICIHAVEOPT\x00\x03', 'latin1');
const OPTION_EXPORT_NAME = 1;
const OPTION_REPLY_MAGIC = 0x3e889045565a9n;
const OPTION_UNSUPPORTED = 0x80000001;
const EXPORT_CAN_FLUSH = 0b101;
const REPLY_MAGIC = Buffer.from('6744669800000000', 'hex');
const [READ, WRITE, DISCONNECT, FLUSH] = [0, 1, 2, 3];

/** Yields the number of bytes that it needs next, and is resumed with them. */
type Protocol = Generator<number, void, Buffer>;

function feed(socket: Socket, protocol: Protocol): void {
  let step = protocol.next();
  socket.on('readable', () => {
    while (step.done !== true) {
      const bytes = step.value === 0 ? Buffer.alloc(0) : (socket.read(step.value) as Buffer | null);
      if (bytes === null || bytes.length < step.value) return;
      step = protocol.next(bytes);
    }
  });
}

/** Rejects every option, until the client falls back to the oldest way to choose an export. */
function* negotiate(socket: Socket): Protocol {
  socket.write(GREETING);
  yield 4;
  for (;;) {
    const header = yield 16;
    yield header.readUInt32BE(12);
    const option = header.readUInt32BE(8);
    if (option === OPTION_EXPORT_NAME) break;
    const rejection = Buffer.alloc(20);
    rejection.writeBigUInt64BE(OPTION_REPLY_MAGIC);
    rejection.writeUInt32BE(option, 8);
    rejection.writeUInt32BE(OPTION_UNSUPPORTED, 12);
    socket.write(rejection);
  }
  const description = Buffer.alloc(10);
  description.writeBigUInt64BE(BigInt(SIZE_BYTES));
  description.writeUInt16BE(EXPORT_CAN_FLUSH, 8);
  socket.write(description);
}

export class Drive {
  readonly #bytes = Buffer.alloc(SIZE_BYTES);
  /** The earlier contents of each block that was written since the last flush, oldest first. */
  readonly #unflushed = new Map<number, Buffer[]>();
  readonly #server: Server;
  #socket: Socket | undefined;
  #onFlush: (() => void) | undefined;

  constructor(socketPath: string) {
    this.#server = createServer((socket) => {
      this.#socket = socket;
      // A killed QEMU resets the connection.
      socket.on('error', () => undefined);
      feed(socket, this.#serve(socket));
    }).listen(socketPath);
  }

  /** Resolves when the next flush arrives. The drive then does nothing more until the power cut. */
  stallAtFlush(): Promise<void> {
    return new Promise((resolve) => {
      this.#onFlush = resolve;
    });
  }

  /**
   * For each unflushed block, `survivingWrites` gets the number of its writes since the last flush,
   * and returns how many of them reached the medium. Returns the number of blocks that lost a write.
   */
  cutPower(survivingWrites: (count: number) => number): number {
    this.#socket?.destroy();
    this.#onFlush = undefined;
    let lostCount = 0;
    for (const [block, contents] of this.#unflushed) {
      const earlier = contents[survivingWrites(contents.length)];
      if (earlier === undefined) continue;
      earlier.copy(this.#bytes, block * BLOCK_BYTES);
      lostCount += 1;
    }
    this.#unflushed.clear();
    return lostCount;
  }

  close(): void {
    this.#socket?.destroy();
    this.#server.close();
  }

  *#serve(socket: Socket): Protocol {
    yield* negotiate(socket);
    for (;;) {
      const header = yield 28;
      const command = header.readUInt16BE(6);
      const start = Number(header.readBigUInt64BE(16));
      const length = header.readUInt32BE(24);
      const data = yield command === WRITE ? length : 0;
      if (socket.destroyed || command === DISCONNECT) return;
      if (command === FLUSH && this.#onFlush !== undefined) return this.#onFlush();

      const reply = [REPLY_MAGIC, header.subarray(8, 16)];
      if (command === READ) reply.push(this.#bytes.subarray(start, start + length));
      else if (command === WRITE) this.#write(start, data);
      else if (command === FLUSH) this.#unflushed.clear();
      else throw new Error(`unexpected NBD command ${command}`);
      socket.write(Buffer.concat(reply));
    }
  }

  #write(start: number, data: Buffer): void {
    const end = start + data.length;
    for (let block = Math.floor(start / BLOCK_BYTES); block * BLOCK_BYTES < end; block++) {
      const before = this.#bytes.subarray(block * BLOCK_BYTES, (block + 1) * BLOCK_BYTES);
      this.#unflushed.set(block, [...(this.#unflushed.get(block) ?? []), Buffer.from(before)]);
    }
    data.copy(this.#bytes, start);
  }
}
