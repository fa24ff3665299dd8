/**
 * The JSON of `status --watch`, the deprecated name of `top`.
 *
 * Scripts for the first release (35b0596) expect the cluster's status at the start and at each
 * change, and scripts for the second (220eb36) expect events. Every line therefore carries the
 * fields of both formats, and a change without an event becomes an event of kind `status`.
 */

import { statusToJson, type ClusterSample } from '../../core/management/admin/index.js';
import type { JsonObject } from '../terminal/output.js';

export class StatusWatch {
  #status: JsonObject = {};
  #shape = '';
  #printedShape = '';

  /** Call this before the lines for one poll of the cluster are printed. */
  update({ status }: ClusterSample): void {
    this.#status = statusToJson(status);
    // Progress of the log is not a change.
    const nodes = status.nodes.map(({ pid, state, status: node }) => {
      const links = Object.values(node?.links ?? {}).map((link) => link.state);
      return [pid, state, node?.role, node?.phase, node?.ballot, node?.relaysThrough, links];
    });
    this.#shape = JSON.stringify([status.health, status.leader, this.#status.faults, nodes]);
  }

  /** Adds the status to a line that is about to be printed. The line's own fields win. */
  extend(line: JsonObject): JsonObject {
    this.#printedShape = this.#shape;
    return { ...this.#status, ...line };
  }

  get hasUnprintedChange(): boolean {
    return this.#shape !== this.#printedShape;
  }
}
