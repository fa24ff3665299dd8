import { dieOfInterrupt } from '../terminal/end-process.ts';
import type { ProcessEnd } from './supervised-job.ts';

/** Makes a command that runs a job die of a Ctrl-C that has killed the job, or has come before its start. */
export class FatalInterrupt {
  #hasArrived = false;

  listen(): void {
    process.on('SIGINT', () => (this.#hasArrived = true));
  }

  /** Call this after the clean-up. A job that has handled the Ctrl-C decides the status itself. */
  raiseAfter(end: ProcessEnd | undefined): void {
    const isFatal = end === undefined || (end.kind === 'exited' && end.signal === 'SIGINT');
    if (this.#hasArrived && isFatal) dieOfInterrupt();
  }
}
