/** The drills of `npm run check:kubernetes`. Each is a generator of the things that it has shown. */

import { compose } from './compose.js';
import { containerDisasters, podDisasters } from './disasters.js';
import { emergencies, containerEmergencies } from './emergencies.js';
import { failures } from './failures.js';
import { fullStore } from './full-store.js';
import { lifecycle } from './lifecycle.js';
import { production } from './production.js';
import { sizes } from './sizes.js';
import { systemd } from './systemd.js';
import { templates } from './templates.js';
import { manifests, updates, upgrade } from './updates.js';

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
  systemd,
  production,
};
