/** The words for faults that the lab's commands accept, and that shell completion offers. */

/** On the right side of a link, this means all nodes that the left side does not name. */
export const OTHERS = 'others';

export const SCENARIOS = ['quorum-loss', 'constrained', 'chained'] as const;
