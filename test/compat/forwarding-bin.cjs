/** Stands in for bin/run.js, and has the test run the command (see command-server.ts). */

const { readFileSync } = require('node:fs');
const { connect } = require('node:net');
const { json } = require('node:stream/consumers');

const socket = connect(process.env.OMNIKV_TEST_SOCKET);
socket.end(
  JSON.stringify({
    args: process.argv.slice(2),
    cwd: process.cwd(),
    input: readFileSync(0, 'utf8'),
    environment: { OMNIKV_DIR: process.env.OMNIKV_DIR },
  }),
);
void json(socket).then(({ status, stdout }) => {
  process.stdout.write(stdout);
  process.exitCode = status;
});
