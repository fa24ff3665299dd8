/** The entry point of the certificates module, which creates, stores and reads keys. */

export { AuthorityDirectory, readText, replaceText } from './authority-directory.ts';
export {
  describeAuthority,
  isAdoptedKey,
  isOwnAuthority,
  issuerOf,
  keyIdOf,
} from './authority-names.ts';
export {
  createKeyFile,
  ensureAuthority,
  ensureNodeCredentials,
  parseAuthority,
  readAuthority,
  readNodeCredentials,
} from './credential-files.ts';
export {
  holdsOtherAuthority,
  prepareAuthorityCopy,
  readSavedAuthority,
  saveAuthority,
} from './saved-authority.ts';
export { parseCredentials, readCredentials } from './credentials.ts';
export type { InvitationToken } from './invitation.ts';
export {
  formatInvitation,
  idOfPskName,
  invitationKey,
  parseInvitation,
  pskNameOf,
} from './invitation.ts';
export { messageCodec, optionalMessageCodec, type MessageCodec } from './message-codec.ts';
export type { RedeemRequest, Welcome } from './redemption.ts';
export { redeemRequestCodec, welcomeCodec } from './redemption.ts';
export type { RenewalAnswer } from './renewal.ts';
export {
  renewalAnswerCodec,
  renewalRequestCodec,
  renewedFile,
  successorRequestCodec,
} from './renewal.ts';
export type { Authority, CertificateRequest, KeyPair } from './issue.ts';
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
} from './issue.ts';
export type { CertificateFiles, ServerCertificate } from './server-certificate.ts';
export { expiryOf, issueServerCertificate, readServerCertificate } from './server-certificate.ts';
