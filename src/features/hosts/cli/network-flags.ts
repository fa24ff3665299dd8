/** The flags with which `init`, `join` and `restore` give new nodes a port. */

import { string } from '@oclif/core/flags';

export function networkFlags(
  description = 'accept TLS connections from other hosts; each further node gets the next port',
) {
  return {
    listen: string({ description, helpValue: 'HOST:PORT' }),
    advertise: string({
      description: 'the address that other hosts dial, if it differs from --listen',
      helpValue: 'HOST:PORT',
      dependsOn: ['listen'],
    }),
  };
}
