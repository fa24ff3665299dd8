/** The flags for the network port of a Redis gateway, which several commands share. */

import { boolean, string } from '@oclif/core/flags';
import type { Interfaces } from '@oclif/core';

/** `omnikv run` has flags of its own for the node, so those for its gateway have a prefix. */
export type Prefix = '' | 'redis-';

export function gatewayFlags(prefix: Prefix): Interfaces.FlagInput {
  const dependsOn = prefix === '' ? [] : ['redis'];
  const text = (helpValue: string, description: string) => {
    return string({ description, helpValue, dependsOn });
  };
  return {
    [listenFlag(prefix)]: string({
      description: 'serve Redis clients at this address, with TLS unless it is loopback',
      helpValue: prefix === '' ? 'HOST:PORT' : 'PORT|HOST:PORT',
    }),
    [`${prefix}advertise`]: text(
      'HOST:PORT',
      "the address that Redis clients dial (the node's host)",
    ),
    [`${prefix}names`]: text('LIST', "further hosts for the gateway's certificate"),
    [`${prefix}tls`]: boolean({
      description: 'use TLS on loopback too, or turn it off on another address',
      allowNo: true,
      dependsOn,
    }),
    [`${prefix}certificate`]: text(
      'FILE',
      'present this certificate chain, and follow its renewals',
    ),
    [`${prefix}key`]: text('FILE', "the certificate's private key (in the same file)"),
    [`${prefix}password-file`]: text(
      'FILE',
      'the file that holds the password of the user default',
    ),
    'no-password': noPasswordFlag(dependsOn),
    [`${prefix}master-name`]: text('NAME', 'the name for Sentinel clients (mymaster)'),
    'cluster-mode': clusterModeFlag(dependsOn),
  };
}

export function noPasswordFlag(dependsOn: string[]) {
  return boolean({
    description: 'let every user of this machine in, at a loopback port',
    dependsOn,
  });
}

export function clusterModeFlag(dependsOn: string[]) {
  return boolean({ description: 'admit the clients of a Redis Cluster', allowNo: true, dependsOn });
}

export function listenFlag(prefix: Prefix): string {
  return prefix === '' ? 'listen' : 'redis';
}
