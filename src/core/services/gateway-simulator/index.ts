export { simulateSeed } from './simulate-seed.js';
