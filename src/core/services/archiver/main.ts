/** The background process of `--backup`. `cluster/archiver` starts it. */

import { runCompanion } from '../../management/cluster/companions/companion-main.js';
import { serveDirectory } from './directory-archiver.js';

runCompanion(serveDirectory);
