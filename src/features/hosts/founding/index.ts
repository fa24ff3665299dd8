/** The entry point of the founding module, with which `omnikv run --members` forms a cluster. */

export {
  answerToDamaged,
  answerWhileDamaged,
  damageAnswerCodec,
  damagedNodeCodec,
  isRepeatedDamage,
  nextStepWhileDamaged,
  nextStepWhileWithdrawn,
  planRelease,
  REPEATED_DAMAGE,
  REPEATED_DAMAGE_MS,
  whyNotReplaced,
  type DamageAnswer,
  type DamagedCopy,
  type DamagedNode,
  type Release,
} from './damage.ts';
export {
  answerWithData,
  answerWithoutData,
  FOUNDER,
  nextStep,
  wait,
  type Step,
} from './decisions.ts';
export {
  archiverName,
  enrolmentOffer,
  enrolmentRequestCodec,
  enrolmentResponseCodec,
  SMOKE_TEST_OFFER,
} from './enrolment.ts';
export { defaultListen, findOwnEntry, parseMemberList } from './member-list.ts';
export { answerCodec, questionCodec, type Answer, type Question } from './messages.ts';
export { createToken, keyOfToken } from './token.ts';
