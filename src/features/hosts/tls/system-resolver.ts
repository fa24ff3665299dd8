/** The process's one `HostResolver`. It uses getaddrinfo, so /etc/hosts and search domains apply. */

import { realClock, realScheduler } from '../../../core/base/platform/node/real-time.ts';
import { HostResolver, type Lookup } from './host-resolver.ts';

const lookup: Lookup = (host, done) => {
  process.getBuiltinModule('node:dns').lookup(host, { all: true }, (error, found) => {
    if (error === null && found.length > 0) done(found.map(({ address }) => address));
    else done(new Error(`the name ${host} cannot be resolved (${error?.code ?? 'no address'})`));
  });
};

let resolver: HostResolver | undefined;

export function systemResolver(): HostResolver {
  return (resolver ??= new HostResolver({ lookup, clock: realClock, scheduler: realScheduler }));
}
