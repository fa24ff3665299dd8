/** The entry point of the certificates module, which creates, stores and reads keys. */

export {
  authorityFiles,
  createKeyFile,
  ensureAuthority,
  ensureNodeCredentials,
  installAuthority,
  readAuthority,
  readNodeCredentials,
  readSavedAuthority,
} from './credential-files.js';
export { parseCredentials, readCredentials } from './credentials.js';
export type { InvitationToken } from './invitation.js';
export {
  formatInvitation,
  idOfPskName,
  invitationKey,
  parseInvitation,
  pskNameOf,
} from './invitation.js';
export { messageCodec } from './message-codec.js';
export type { RedeemRequest, Welcome } from './redemption.js';
export { redeemRequestCodec, welcomeCodec } from './redemption.js';
export type { Authority, CertificateRequest, KeyPair } from './issue.js';
export {
  createAuthority,
  createKey,
  isPublicKey,
  issueCertificate,
  issueCertificates,
  publicKeyOf,
} from './issue.js';
export type { CertificateFiles, ServerCertificate } from './server-certificate.js';
export { expiryOf, issueServerCertificate, readServerCertificate } from './server-certificate.js';
