/** The entry point of the founding module, with which `omnikv run --members` forms a cluster. */

export {
  answerWithData,
  answerWithoutData,
  FOUNDER,
  nextStep,
  wait,
  type Step,
} from './decisions.js';
export { defaultListen, findOwnEntry, parseMemberList } from './member-list.js';
export { answerCodec, questionCodec, type Answer, type Question } from './messages.js';
export { createToken, FOUNDING_PSK_NAME, keyOfToken } from './token.js';
