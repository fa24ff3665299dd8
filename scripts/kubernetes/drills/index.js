/** The drills of `npm run check:kubernetes`. Each is a generator of the things that it has shown. */

import { compose } from './compose.js';
import { containerDisasters, podDisasters } from './disasters.js';
import { emergencies, containerEmergencies } from './emergencies.js';
import { failures } from './failures.js';
import { fullStore } from './full-store.js';
import { lifecycle } from './lifecycle.js';
import { maintainerScripts } from './maintainer-scripts.js';
import { production } from './production.js';
import { sizes } from './sizes.js';
import { systemd } from './systemd.js';
import { templates } from './templates.js';
import { manifests, updates, upgrade } from './updates.js';

/** These need the packages and hosts with systemd, but neither Docker nor Kubernetes. */
export const HOST_DRILLS = { 'maintainer-scripts': maintainerScripts, systemd, production };

export const DRILLS = {
  templates,
  lifecycle,
  failures,
  updates,
  upgrade,
  manifests,
  sizes,
  emergencies,
  disasters: podDisasters,
  compose,
  'compose-emergencies': containerEmergencies,
  'compose-disasters': containerDisasters,
  'full-store': fullStore,
  ...HOST_DRILLS,
};
