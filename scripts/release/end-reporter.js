/**
 * A Vitest reporter for the facts that the JSON report lacks: whether the run was interrupted, and
 * the errors that occurred outside any test.
 */

import { writeFileSync } from 'node:fs';

export default class EndReporter {
  onTestRunEnd(_modules, errors, reason) {
    const messages = errors.map((error) => String(error.stack ?? error.message));
    writeFileSync(process.env.OMNIKV_END_REPORT, JSON.stringify({ reason, errors: messages }));
  }
}
