/**
 * Keeps a node stopped once its log has differed from those of a quorum (P14).
 *
 * Its data may hold the only copy of acknowledged writes. A supervisor would start it again and again,
 * and as soon as the others had compacted their logs, it would replace that data with their snapshot.
 */

import { join, resolve } from 'node:path';

import { advice, omnikv, replaceNodes, type Audience } from '../../base/advice/index.ts';
import { OmnikvError, reasonOf } from '../../base/errors.ts';
import type { FileSystem, Logger } from '../../base/platform/ports/index.ts';
import { replaceDataFile } from '../../log/storage/directory/data-directory.ts';

interface ForkMarkOptions {
  readonly fileSystem: FileSystem;
  readonly dataPath: string;
  readonly pid: number;
  readonly audience: Audience;
  readonly logger: Logger;
}

export class ForkMark {
  readonly #options: ForkMarkOptions;
  readonly #path: string;

  /** Throws OMNIKV_LOGS_DIFFER if an earlier run has left the mark. */
  constructor(options: ForkMarkOptions) {
    const { fileSystem, dataPath } = options;
    this.#options = options;
    this.#path = join(dataPath, 'forked');
    if (fileSystem.status(this.#path) === undefined) return;
    throw this.#errorOf(new TextDecoder().decode(fileSystem.readFile(this.#path)).trim());
  }

  /** Stores the mark, and returns the error with advice for this node's operator. */
  store({ message }: Error): OmnikvError {
    const { fileSystem, logger } = this.#options;
    try {
      replaceDataFile(fileSystem, this.#path, new TextEncoder().encode(`${message}\n`));
    } catch (error) {
      logger.error('fork-mark-not-stored', { reason: reasonOf(error) });
    }
    return this.#errorOf(message);
  }

  #errorOf(message: string): OmnikvError {
    const { dataPath, pid, audience } = this.#options;
    const save =
      audience.supervisor === 'program'
        ? `Keep ${resolve(dataPath)}, which may hold acknowledged commands that the other nodes lack.`
        : advice`Node ${pid} may hold acknowledged writes that the others lack. First save its keys: ${omnikv`export --from ${resolve(dataPath)} --output forked.jsonl`}`;
    return new OmnikvError('OMNIKV_LOGS_DIFFER', message, {
      suggestions: [
        save,
        advice`Then replace it: ${replaceNodes(pid)}`,
        `To keep this node's data instead, give the other nodes matching data, and delete ${resolve(this.#path)} before you start this node.`,
      ],
    });
  }
}
