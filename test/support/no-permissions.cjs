/**
 * A preload (`--require`) that simulates a disk which shows everything as 0777 and ignores chmod.
 */

const fs = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');

const { statSync } = fs;
fs.statSync = (...args) => {
  const status = statSync(...args);
  if (status !== undefined) status.mode |= typeof status.mode === 'bigint' ? 0o777n : 0o777;
  return status;
};
fs.chmodSync = () => undefined;
syncBuiltinESMExports();
