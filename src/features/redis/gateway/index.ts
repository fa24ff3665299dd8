export { runGateway } from './process/run-gateway.ts';
