/**
 * Arguments and flags of the commands that break links.
 */

import { string } from '@oclif/core/args';
import { boolean, custom } from '@oclif/core/flags';
import { parseByteRate, parsePercent } from '../../cli/base/units.ts';
import { durationFlag } from '../../cli/base/flags.ts';

/** Defines the variadic argument LINKS. */
export function linksArgument(options: { readonly isRequired: boolean; readonly meaning: string }) {
  const form =
    "1-3, '1>3' for one direction, 2-others, zone:NAME-others, leader-followers, all, or groups: 1,2/3";
  const description = `${options.meaning}: ${form}`;
  return string({ description, required: options.isRequired, multiple: true, ignoreStdin: true });
}

export function faultDurationFlag() {
  return durationFlag({ description: 'undo it after this time' });
}

export function resetFlag() {
  return boolean({ description: 'close the connections too, so that the nodes notice at once' });
}

export const percentFlag = custom<number>({
  helpValue: '5%',
  parse: async (text) => await Promise.resolve(parsePercent(text)),
});

export const byteRateFlag = custom<number>({
  helpValue: '100KiB',
  parse: async (text) => await Promise.resolve(parseByteRate(text)),
});
