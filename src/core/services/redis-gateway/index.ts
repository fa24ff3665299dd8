export { runGateway } from './process/run-gateway.js';
