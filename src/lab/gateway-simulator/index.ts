export { simulateSeed } from './simulate-seed.ts';
