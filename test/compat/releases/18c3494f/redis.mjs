import { connect } from 'node:net';
import { answers } from './commands.mjs';

/** Each line is a command, with spaces between its words. */
const COMMANDS = `
MGET r:text r:negative r:float r:binary r:appended r:empty shop/stock shop/note absent
EXISTS r:renamed r:old r:copy
GETEX r:volatile
PERSIST r:volatile
PERSIST r:text
PING
ECHO hi
SELECT 0
CLIENT SETNAME compat
CLIENT GETNAME
SET a 1
SET a 2 NX
SET a 3 XX GET
SET b x EX 100000
SET b y KEEPTTL
EXPIRE b 50000 GT
EXPIRE b 50000 LT
PEXPIRE b 90000000 XX
EXPIRE absent 10
TTL a
PTTL absent
EXPIRETIME a
SETNX c 1
SETEX d 100000 v
PSETEX d 100000000 w
GETSET d x
GETDEL d
MSET e 1 f 2
MSETNX f 3 g 4
INCR e
DECR e
INCRBY r:negative 2
DECRBY e 10
INCRBYFLOAT r:float 0.25
INCR r:text
APPEND h hello
SETRANGE h 1 a
GETRANGE h 0 -2
SUBSTR h 1 2
STRLEN r:binary
TYPE h
TYPE absent
RENAME h i
RENAMENX i e
COPY i j
TOUCH i j absent
KEYS r:b*
UNLINK i
DEL j absent
PEXPIREAT c 1
GET c
WATCH a
MULTI
INCR a
GET a
EXEC
MULTI
SET a 0
DISCARD
UNWATCH
GET
SET a 1 EX 0
SCRIPT EXISTS 0000000000000000000000000000000000000000
DBSIZE
FLUSHDB
RANDOMKEY
RESET
QUIT`;

/** Records the bytes of each reply. For an error, only the first word is promised. */
export async function recordRedis(path) {
  const socket = connect(path).setEncoding('latin1');
  const chunks = socket[Symbol.asyncIterator]();
  let input = '';
  const take = async (lengthOf) => {
    while (lengthOf() === undefined) {
      const { done, value } = await chunks.next();
      if (done) throw new Error('the gateway closed the connection');
      input += value;
    }
    const text = input.slice(0, lengthOf());
    input = input.slice(text.length);
    return text;
  };
  const reply = async () => {
    let text = await take(() => (input.includes('\r\n') ? input.indexOf('\r\n') + 2 : undefined));
    const [type, count] = [text[0], Number(text.slice(1))];
    if (type === '-') return text.split(' ')[0];
    if (type === '$' && count >= 0) text += await take(() => (input.length >= count + 2 ? count + 2 : undefined));
    if (type === '*') for (let n = 0; n < count; n++) text += await reply();
    return text;
  };
  for (const [at, command] of COMMANDS.trim().split('\n').entries()) {
    const words = command.split(' ');
    socket.write(`*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`, 'latin1');
    answers[`redis ${at + 1}. ${command}`] = [await reply()];
  }
  socket.destroy();
}
