import { OmnikvError } from '../../base/errors.ts';

/**
 * A connection has failed because a node of another omnikv cluster has answered. That cluster may have
 * replaced the client's, or may only have the address for a while.
 */
export class OtherClusterError extends OmnikvError {}
