import { answers } from './commands.mjs';
import { library } from './data.mjs';
import { openRedis } from './resp.mjs';

/** The commands that this release added. They run in RESP2, and again in RESP3. */
const COMMANDS = `
SELECT 9
FLUSHDB
HSETEX h PXAT 32503680000000 FIELDS 2 a 1 b 2
HPEXPIRETIME h FIELDS 2 a absent
HEXPIREAT h 32503680001 GT FIELDS 1 a
HEXPIRETIME h FIELDS 1 a
HPERSIST h FIELDS 2 a absent
HTTL h FIELDS 1 a
HGETEX h PERSIST FIELDS 1 b
HEXPIRE h 0 FIELDS 1 b
HSCAN h 0 NOVALUES
HGETDEL h FIELDS 1 a
SET s one
SET s two IFEQ one
SET s three IFNE two
GET s
XADD x 1-1 f v
XADD x 2-1 f w
XREAD STREAMS x +
RPUSH l a b
FCALL counted 1 l
FCALL_RO counted 1 l
FCALL absent 0
FUNCTION LIST LIBRARYNAME counted WITHCODE
FUNCTION DELETE counted
EVAL return(redis.REDIS_VERSION) 0
EVAL return(type(os.clock())) 0
CLIENT KILL MAXAGE 100000
MODULE LIST
LATENCY LATEST
FLUSHDB`;

/** Records the bytes of each reply, and of an invalidation that is redirected. */
export async function recordRedis(path) {
  for (const protocol of [2, 3]) {
    const [redis, listener] = [openRedis(path), openRedis(path)];
    let count = 0;
    const record = (name, { bytes }) => (answers[`RESP${protocol} ${++count}. ${name}`] = [bytes]);
    for (const connection of [redis, listener]) await connection.send(`HELLO ${protocol}`);
    record('FUNCTION LOAD', await redis.send(['FUNCTION', 'LOAD', library('counted')]));
    for (const command of COMMANDS.trim().split('\n')) record(command, await redis.send(command));
    const id = await listener.call('CLIENT ID');
    await listener.send('SUBSCRIBE __redis__:invalidate');
    record('CLIENT TRACKING', await redis.send(`CLIENT TRACKING ON REDIRECT ${id}`));
    for (const command of ['GET cached', 'SET cached 1']) await redis.send(command);
    record('invalidation', await listener.reply());
    // Only a busy node has answered a login with LOADING.
    answers['INFO'] = (await redis.call('INFO')).match(/^(?!errorstat_LOADING)\w+(?=:)/gm);
    redis.close();
    listener.close();
  }
}
