/** A preload for a node (`--require`), which makes statfs report every directory as NFS. */

const fs = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');

const { statfsSync } = fs;
fs.statfsSync = (...args) => Object.assign(statfsSync(...args), { type: 0x6969 });
syncBuiltinESMExports();
