/** The entry point of the table of services that a node's port offers beside its ordinary connections. */

export { offerByCertificate, offerByKey, withToken, type Handler } from './offer.ts';
export type { Successor, SuccessorClaim } from './succession-messages.ts';
export { PORT_SERVICES, type RequestTo, type ResponseOf, type ServiceRow } from './table.ts';
