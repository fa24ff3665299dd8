import { answers } from './commands.mjs';
import { openRedis } from './resp.mjs';

/** The commands that this release added. They run in RESP2, and again in RESP3. */
const COMMANDS = `
SELECT 9
FLUSHDB
PFADD p a b c
PFADD q c d
PFMERGE r p q
PFCOUNT r
GEOADD g 10.75 59.91 oslo 18.07 59.33 stockholm
GEODIST g oslo stockholm km
GEOPOS g oslo absent
GEOSEARCH g FROMMEMBER oslo BYRADIUS 500 km ASC WITHDIST
GEOSEARCHSTORE near g FROMLONLAT 10 60 BYBOX 200 200 km
ZRANK g oslo WITHSCORE
SET s text PXAT 32503680000000
EXPIRETIME s
DUMP s
RESTORE t 0 damaged
SETRANGE large 2000000 x
SETBIT large 7 1
APPEND large y
BITCOUNT large
EVAL return(redis.call('BLPOP','absent',0)) 0
COMMAND GETKEYS LMOVE a b LEFT RIGHT
CLIENT NO-TOUCH ON
CLIENT SETINFO LIB-NAME compat
CLIENT TRACKINGINFO
ACL WHOAMI
SLOWLOG RESET
PUBLISH +switch-master x
FLUSHDB`;

/** Records the bytes of each reply, of a notification and of an invalidation. */
export async function recordRedis(path) {
  for (const protocol of [2, 3]) {
    const [redis, listener] = [openRedis(path), openRedis(path)];
    let count = 0;
    const record = (name, { bytes }) => (answers[`RESP${protocol} ${++count}. ${name}`] = [bytes]);
    for (const connection of [redis, listener]) await connection.send(`HELLO ${protocol}`);
    for (const command of COMMANDS.trim().split('\n')) record(command, await redis.send(command));
    await listener.send('SUBSCRIBE __keyevent@9__:del');
    for (const command of ['SET k 1', 'DEL k']) await redis.send(command);
    record('notification', await listener.reply());
    if (protocol === 3) {
      for (const command of ['SELECT 9', 'CLIENT TRACKING ON', 'GET cached']) record(command, await listener.send(command));
      await redis.send('SET cached 1');
      record('invalidation', await listener.reply());
    }
    answers['INFO'] = (await redis.call('INFO')).match(/^\w+(?=:)/gm);
    redis.close();
    listener.close();
  }
}
