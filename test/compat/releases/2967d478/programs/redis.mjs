import { answers } from './commands.mjs';
import { openRedis } from './resp.mjs';

/** Each line is a command, with spaces between its words. They run in RESP2, and again in RESP3. */
const COMMANDS = `
SELECT 9
FLUSHDB
PING
ECHO hi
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
DECRBY e 10
APPEND h hello
SETRANGE h 1 a
GETRANGE h 0 -2
SUBSTR h 1 2
TYPE h
TYPE absent
RENAME h i
RENAMENX i e
COPY i j
TOUCH i j absent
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
HSET h a 1 b 2
HMSET h c 3
HSETNX h a 9
HINCRBY h a 4
HINCRBYFLOAT h b 0.5
HMGET h a absent
HEXISTS h c
HSTRLEN h b
HDEL h c
HGETALL h
HVALS h
HLEN h
HSCAN h 0
GET h
RPUSH l a b c d e f
LPUSHX l z
RPUSHX absent z
LINSERT l AFTER a x
LPOS l c
LSET l 0 y
LREM l 0 x
LTRIM l 0 -2
LINDEX l -1
LMOVE l m LEFT RIGHT
RPOPLPUSH l m
LMPOP 2 absent m LEFT COUNT 2
BLPOP absent l 0
BRPOP absent 0.01
BLMOVE l m RIGHT LEFT 0
LPOP l 5
LLEN l
SADD s 3 1 2
SADD t 2 3 4
SMISMEMBER s 1 4
SINTERCARD 2 s t
SUNIONSTORE u s t
SDIFF s t
SMOVE u v 4
SPOP v
SREM u 1
SMEMBERS u
SORT t DESC LIMIT 0 2
ZADD z 1 a 2 b 3 c 4 d
ZADD z GT CH 0 a 5 b
ZINCRBY z 0.5 a
ZMSCORE z a absent
ZRANK z b
ZCOUNT z (1.5 +inf
ZRANGE z +inf 3 BYSCORE REV LIMIT 0 2 WITHSCORES
ZRANGESTORE y z 0 1
ZUNION 2 z y WEIGHTS 1 2 WITHSCORES
ZPOPMIN z
BZPOPMAX z 0
ZMPOP 1 y MAX
ZREMRANGEBYSCORE z -inf 3
ZCARD z
XADD x 1-1 f a
XADD x 1-* f b
XADD x MAXLEN 5 2-0 f c
XADD x 1-0 f d
XREVRANGE x + - COUNT 1
XREAD COUNT 1 STREAMS x 1-1
XGROUP CREATE x g 0
XGROUP CREATE x g 0
XREADGROUP GROUP g ann COUNT 2 STREAMS x >
XREADGROUP GROUP absent ann STREAMS x >
XACK x g 1-1
XAUTOCLAIM x g bob 0 0
XPENDING x g
XTRIM x MINID 2
XDEL x 2-0
SETBIT bits 9 1
BITCOUNT bits
BITPOS bits 1
BITOP NOT inverse bits
BITFIELD bits INCRBY u4 0 17 GET i8 8
MSET one ohmytext two mynewtext
LCS one two
OBJECT ENCODING h
MOVE one 10
COPY h h DB 10
SWAPDB 10 11
SELECT 11
DBSIZE
FLUSHDB
SELECT 9
EVAL return{redis.call('HINCRBY',KEYS[1],'a',ARGV[1]),cjson.encode({1,2}),cmsgpack.unpack(cmsgpack.pack('x'))} 1 h 2
EVAL_RO return(redis.call('DEL',KEYS[1])) 1 h
SCRIPT LOAD return(7)
EVALSHA 0000000000000000000000000000000000000000 0
MULTI
HGET h a
LPUSH h a
BLPOP absent 0
EXEC
PUBLISH unheard hello
PUBSUB NUMSUB unheard
WAIT 0 0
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
PUBLISH +switch-master x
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
FLUSHDB
MSET a 1 b 1 c 1
DELEX a IFEQ 2
DELEX b IFNE 2
DELIFEQ c 1
ZADD price 19.99 lamp
ZSCORE price lamp
EVAL return(server.call('GET','a')) 0
FLUSHDB`;

const LIBRARY = "#!lua name=counted\nredis.register_function{function_name='counted', callback=function(keys) return redis.call('LLEN', keys[1]) end, flags={'no-writes'}}";

/** Records the bytes of each reply, and of the messages that a subscriber gets. */
export async function recordRedis(path) {
  for (const protocol of [2, 3]) {
    const [redis, listener] = [openRedis(path), openRedis(path)];
    let count = 0;
    const record = (name, { bytes }) => (answers[`RESP${protocol} ${++count}. ${name}`] = [bytes]);
    for (const connection of [redis, listener]) await connection.send(`HELLO ${protocol}`);
    record('FUNCTION LOAD', await redis.send(['FUNCTION', 'LOAD', LIBRARY]));
    for (const command of COMMANDS.trim().split('\n')) record(command, await redis.send(command));

    const id = await listener.call('CLIENT ID');
    for (const [subscribe, publish] of [['SUBSCRIBE news', 'PUBLISH news'], ['PSUBSCRIBE *.job', 'PUBLISH first.job'], ['SSUBSCRIBE shard', 'SPUBLISH shard']]) {
      record(subscribe + protocol, await listener.send(subscribe + protocol));
      await redis.send(`${publish}${protocol} hello`);
      record('message', await listener.reply());
    }
    await listener.send('SUBSCRIBE __redis__:invalidate');
    record('CLIENT TRACKING', await redis.send(`CLIENT TRACKING ON REDIRECT ${id}`));
    for (const command of ['GET cached', 'SET cached 1']) await redis.send(command);
    record('invalidation', await listener.reply());

    answers['CLIENT LIST'] = [...new Set((await redis.call('CLIENT LIST')).match(/[\w-]+(?==)/g))];
    // The counts of errors depend on how busy the nodes were.
    answers.INFO = (await redis.call('INFO')).match(/^(?!errorstat_)\w+(?=:)/gm);
    redis.close();
    listener.close();
  }
}
