/** The entry point of the certificates module, which creates, stores and reads keys. */

export {
  AuthorityDirectory,
  isRotationFile,
  readText,
  replaceText,
} from './authority-directory.js';
export {
  describeAuthority,
  describeCertificates,
  isAdoptedKey,
  isOwnAuthority,
  issuerOf,
  keyIdOf,
} from './authority-names.js';
export {
  createKeyFile,
  ensureAuthority,
  ensureNodeCredentials,
  installAuthority,
  parseAuthority,
  readAuthority,
  readNodeCredentials,
} from './credential-files.js';
export {
  holdsOtherAuthority,
  prepareAuthorityCopy,
  readSavedAuthority,
  saveAuthority,
} from './saved-authority.js';
export { parseCredentials, readCredentials } from './credentials.js';
export type { InvitationToken } from './invitation.js';
export {
  formatInvitation,
  idOfPskName,
  invitationKey,
  parseInvitation,
  pskNameOf,
} from './invitation.js';
export { messageCodec, optionalMessageCodec, type MessageCodec } from './message-codec.js';
export type { RedeemRequest, Welcome } from './redemption.js';
export { redeemRequestCodec, welcomeCodec } from './redemption.js';
export type { RenewalAnswer } from './renewal.js';
export {
  renewalAnswerCodec,
  renewalRequestCodec,
  renewedFile,
  successorRequestCodec,
} from './renewal.js';
export type { Authority, CertificateRequest, KeyPair } from './issue.js';
export {
  createAuthority,
  createKey,
  createNextAuthority,
  findIssuer,
  firstNameOf,
  isPublicKey,
  issueCertificate,
  issueCertificates,
  publicKeyOf,
} from './issue.js';
export type { CertificateFiles, ServerCertificate } from './server-certificate.js';
export { expiryOf, issueServerCertificate, readServerCertificate } from './server-certificate.js';
