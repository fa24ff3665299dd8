import { LEVEL_9 } from '../../../../src/core/store/kv/model/format-constants.ts';
import { MachineApplication } from '../../../../src/features/machine/state/application/machine-application.ts';

/** A machine in a cluster that 0.11.0 has created, and whose upgrade is never finished. */
export class Level9Application extends MachineApplication {
  override readonly highestLevel = LEVEL_9;
}
