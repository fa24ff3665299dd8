export * from './actions.js';
export * from './audience.js';
export { renderAdvice, renderAll, renderLines, renderSuggestions } from './render.js';
export { commandOf, leadOf } from './flow.js';
export { restoreInPlace, restoreShortLog } from './restore-copies.js';
export { layOut } from './renderings.js';
export type { Line } from './command-lines.js';
