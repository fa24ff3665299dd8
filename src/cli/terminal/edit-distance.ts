export { nearest } from '../../core/text.js';
