/**
 * A service for callers that have no certificate yet, but share a secret with the node. The secret
 * is the pre-shared key (PSK) of a TLS 1.3 connection, so both ends prove that they know it and it
 * is never sent. The connection carries one request and one response.
 */
export interface PskService {
  /**
   * Returns the key for a name, or undefined if this service does not know the name. The caller has
   * proved nothing yet, so this must be fast and have no effect.
   */
  keyOf(name: string): Uint8Array | undefined;
  /**
   * Answers a caller that has proved the key. If this rejects with an `OmnikvError`, the caller
   * gets its code, message and suggestions.
   */
  handle(name: string, request: Uint8Array): Promise<Uint8Array>;
}
