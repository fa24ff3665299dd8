/** The entry point of the table of services that a node's port offers beside its ordinary connections. */

export { offerByCertificate, offerByKey, withToken, type Handler } from './offer.js';
export type { Successor, SuccessorClaim } from './succession-messages.js';
export { PORT_SERVICES, type RequestTo, type ResponseOf, type ServiceRow } from './table.js';
