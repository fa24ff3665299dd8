export * from './actions.js';
export * from './audience.js';
export { renderAdvice, renderAll, renderLines } from './render.js';
export type { Line } from './command-lines.js';
