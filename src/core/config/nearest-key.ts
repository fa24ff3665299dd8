export { nearest as nearestKey } from '../text.js';
