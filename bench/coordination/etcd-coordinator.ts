/** etcd's Go client takes each measurement by itself, connected to the leader. */

import { startEtcdLoad } from '../peers/etcd-load.ts';
import type { Coordinator, Workload } from './coordinator.ts';

export function etcdCoordinator(address: string): Coordinator {
  const measure = (command: keyof Coordinator) => async (workload: Workload) => {
    const child = startEtcdLoad(command, address, workload);
    await child.line();
    const figure = Number(await child.line());
    // The program releases its leases before it exits, and that must not slow the other side.
    await child.line().catch(() => undefined);
    return figure;
  };
  return {
    transactions: measure('transactions'),
    locks: measure('locks'),
    watches: measure('watches'),
  };
}
