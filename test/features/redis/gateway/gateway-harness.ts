/** A gateway on in-memory sockets, in front of a cluster that responds when the test says so. */

import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';

import { Client, type Request, type Sender } from '../../../../src/core/client/client.ts';
import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import { nodeRandom } from '../../../../src/core/base/platform/node/node-random.ts';
import {
  Gateway,
  type GatewayOptions,
} from '../../../../src/features/redis/gateway/gateway/gateway.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';

/** The gateway's end of a connection. The test plays the client. */
export class TestSocket {
  received = '';
  isEnded = false;
  readonly stream: Duplex;
  #isReading = true;
  #blocked: (() => void) | undefined;

  constructor(onReceived: () => void = () => undefined) {
    this.stream = new Duplex({
      highWaterMark: 16 * 1024,
      read: () => undefined,
      write: (chunk: Buffer, _encoding, done) => {
        this.#blocked = () => {
          this.received += chunk.toString('latin1');
          onReceived();
          done();
        };
        if (this.#isReading) this.readOnce();
      },
      final: (done) => {
        this.isEnded = true;
        done();
      },
    });
  }

  send(bytes: string): void {
    this.stream.push(Buffer.from(bytes, 'latin1'));
  }

  stopReading(): void {
    this.#isReading = false;
  }

  readOnce(): void {
    const blocked = this.#blocked;
    this.#blocked = undefined;
    blocked?.();
  }

  resumeReading(): void {
    this.#isReading = true;
    this.readOnce();
  }
}

export class GatewayHarness {
  readonly scheduler = new ManualScheduler();
  readonly gateway: Gateway;
  readonly warnings: string[] = [];
  /** While this is true, requests to the cluster wait. Otherwise they fail for lack of a quorum. */
  isClusterSilent = false;
  /** Every request to the cluster. */
  readonly requests: Request[] = [];
  readonly #waiting: (() => void)[] = [];

  constructor(options: Partial<GatewayOptions> = {}) {
    const sender: Sender = {
      send: (request, _options, settle) => {
        this.requests.push(request);
        this.#waiting.push(() => settle.reject(new OmnikvError('OMNIKV_NO_QUORUM', 'no quorum')));
      },
      close: () => undefined,
    };
    this.gateway = new Gateway({
      client: new Client(sender),
      scheduler: this.scheduler,
      clock: this.scheduler,
      random: nodeRandom,
      logger: { ...silentLogger, warn: (event) => this.warnings.push(event) },
      version: '1.2.3',
      password: undefined,
      maxConnections: 100,
      ...options,
    });
  }

  connect(needsPassword = false): TestSocket {
    const socket = new TestSocket();
    this.gateway.accept(socket.stream, { address: 'test:0', needsPassword });
    return socket;
  }

  /** Runs enough turns of the event loop for streams and batches to come to rest. */
  async settle(): Promise<void> {
    for (let idle = 0; idle < 3;) {
      const hasWork =
        this.scheduler.hasDeferred || (!this.isClusterSilent && this.#waiting.length > 0);
      idle = hasWork ? 0 : idle + 1;
      this.scheduler.runDeferred();
      if (!this.isClusterSilent) for (const fail of this.#waiting.splice(0)) fail();
      await setImmediate();
    }
  }

  /** Sends the bytes, and returns what the client receives in response. */
  async ask(socket: TestSocket, bytes: string): Promise<string> {
    socket.received = '';
    socket.send(bytes);
    await this.settle();
    return socket.received;
  }
}
