export * from './actions.ts';
export * from './audience.ts';
export { renderAdvice, renderAll, renderLines, renderSuggestions } from './render.ts';
export { commandOf, leadOf } from './flow.ts';
export { restoreInPlace, restoreShortLog } from './restore-copies.ts';
export { layOut } from './renderings.ts';
export type { Line } from './command-lines.ts';
