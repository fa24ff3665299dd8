/** What the issuer process reads from its standard input, as JSON. */
export interface SigningOrder {
  /** The authority's private key, in PEM. */
  readonly authorityKey: string;
  /** The authority's certificate, in PEM. Without it, `certificates` must be the authority's own. */
  readonly authorityCertificate: string | undefined;
  readonly certificates: readonly CertificateOrder[];
}

export interface CertificateOrder {
  readonly usage: 'authority' | 'node' | 'client' | 'server';
  readonly commonName: string;
  readonly alternativeNames: readonly {
    readonly type: 'url' | 'dns' | 'ip';
    readonly value: string;
  }[];
  /** In hexadecimal. */
  readonly serialNumber: string;
  /** In PEM. */
  readonly publicKey: string;
}
