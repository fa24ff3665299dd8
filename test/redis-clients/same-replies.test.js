/** The connection commands and protocol errors get the same bytes from the gateway as from Redis. */

import { connect } from 'node:net';
import { execa, execaSync } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { TempCluster } from '../support/temp-cluster.js';
import { untilListening } from '../support/until.js';

const STREAMS = [
  'ping\nping a\nping a b\necho\necho ""\ntime a\nreset a\nreset\n',
  'select 0\nselect x\nselect 00\nselect -1\nselect 99\nselect 2147483648\nselect 9223372036854775808\n',
  'auth\nauth x\nauth default x\nauth other x\nauth a b c\n',
  'hello x\nhello 4\nhello 2 foo\nhello 2 auth a\nhello 2 auth a b\nhello 2 setname "a b"\n',
  'client\nclient foo\nclient setname\nclient setname "\\xff"\nclient setname a\nclient getname\n',
  'client list foo\nclient list type x\nclient list type pubsub\nclient list id x\nclient list id 0\n',
  'config\nconfig get\nconfig get SAVE\nconfig get maxmemory-pol*\nconfig get none\ninfo none\n',
  'command info none\ncommand docs none\ncommand count a\n',
  'multi\nping\necho a\nselect 0\nexec\nmulti\nreset\nexec\nmulti\nquit\nping\n',
  `echo "a\\x41\\n\\q"\necho 'it\\'s \\n'\necho a"b c"\n\v\fecho\ta\vb\r\n\n*0\r\n*-5\r\nping\n`,
  'ping\necho "a\n',
  'echo "a"b\n',
  '*x\r\n',
  '*2147483648\r\n',
  '*1\r\n+ping\r\n',
  '*1\r\n$-1\r\n',
  '*1\r\n$536870913\r\n',
  'POST / HTTP/1.1\r\n\r\nping\r\n',
];

const hasRedis = execaSync('redis-server', ['--version'], { reject: false }).exitCode === 0;

describe.skipIf(!hasRedis)('the gateway and redis-server', () => {
  const cluster = new TempCluster();
  const paths = [cluster.path('run', 'redis.sock'), cluster.path('real.sock')];
  let server;

  beforeAll(async () => {
    const args = ['--port', '0', '--unixsocket', paths[1], '--save', ''];
    server = execa('redis-server', args, { cwd: cluster.directory, reject: false });
    await cluster.ok('init', '--nodes', '1', '--redis');
    await cluster.ok('start');
    await untilListening(paths[1]);
  });
  afterAll(async () => {
    server.kill();
    await server;
    await cluster.dispose();
  });

  it.each(STREAMS)('answer %j alike', async (stream) => {
    const ask = async (path) => {
      const socket = connect(path).setEncoding('latin1');
      // Redis drops its pending replies if the client ends its input, so QUIT ends the exchange.
      socket.write(`${stream}quit\n`);
      return (await socket.toArray()).join('');
    };
    const [own, real] = await Promise.all(paths.map(ask));
    expect(own).toBe(real);
  });
});
