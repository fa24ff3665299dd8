/** The entry point of the founding module, with which `omnikv run --members` forms a cluster. */

export {
  answerToDamaged,
  answerWhileDamaged,
  DAMAGE_PSK_NAME,
  damageAnswerCodec,
  damagedNodeCodec,
  isRepeatedDamage,
  nextStepWhileDamaged,
  planRelease,
  REPEATED_DAMAGE_MS,
  whyNotReplaced,
  type DamageAnswer,
  type DamagedCopy,
  type DamagedNode,
  type Release,
} from './damage.js';
export {
  answerWithData,
  answerWithoutData,
  FOUNDER,
  nextStep,
  wait,
  type Step,
} from './decisions.js';
export {
  archiverName,
  ENROLMENT_PSK_NAME,
  enrolmentOffer,
  enrolmentRequestCodec,
  enrolmentResponseCodec,
  SMOKE_TEST_OFFER,
} from './enrolment.js';
export { defaultListen, findOwnEntry, parseMemberList } from './member-list.js';
export { answerCodec, questionCodec, type Answer, type Question } from './messages.js';
export { createToken, FOUNDING_PSK_NAME, keyOfToken } from './token.js';
