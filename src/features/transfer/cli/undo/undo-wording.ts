/** How `omnikv undo` words the preview, the question and the result of its replacement. */

import { counted } from '../../../../cli/terminal/counted.ts';
import { describeScope, lostCountOf, type Wording } from '../render-replacement.ts';

/** `isOfFlush` is called only after the user has chosen what to undo. */
export function undoWording(isOfFlush: () => boolean): Wording {
  return {
    heading: ({ scope }) => `going back in time with ${describeScope(scope)}:`,
    labels: {
      add: '  to bring back',
      replace: '  to set back',
      remove: '  to remove',
      unchanged: '  unchanged',
    },
    cautions: () => [],
    question: (preview) => {
      const lostCount = lostCountOf(preview);
      const question = isOfFlush() ? 'Undo the flush?' : 'Go back to that moment?';
      return lostCount === 0
        ? question
        : `The newer writes to ${counted(lostCount, 'key')} move into a file. ${question}`;
    },
    source: ({ keyCount }) =>
      `the ${counted(keyCount, 'key')} ${isOfFlush() ? 'from before the flush' : 'of that moment'}`,
  };
}
