import { answers } from './commands.mjs';
import { openRedis } from './resp.mjs';

/** Each line is a command, with spaces between its words. They run in RESP2, and again in RESP3. */
const COMMANDS = `
SELECT 9
FLUSHDB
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
WAIT 0 0`;

/** Records the bytes of each reply, and of the messages that a subscriber gets. */
export async function recordRedis(path) {
  for (const protocol of [2, 3]) {
    const [redis, subscriber] = [openRedis(path), openRedis(path)];
    let count = 0;
    const record = (name, { bytes }) => (answers[`RESP${protocol} ${++count}. ${name}`] = [bytes]);
    for (const connection of [redis, subscriber]) await connection.send(`HELLO ${protocol}`);
    for (const command of COMMANDS.trim().split('\n')) record(command, await redis.send(command));
    for (const [subscribe, publish] of [['SUBSCRIBE news', 'PUBLISH news'], ['PSUBSCRIBE *.job', 'PUBLISH first.job'], ['SSUBSCRIBE shard', 'SPUBLISH shard']]) {
      record(subscribe + protocol, await subscriber.send(subscribe + protocol));
      await redis.send(`${publish}${protocol} hello`);
      record('message', await subscriber.reply());
    }
    redis.close();
    subscriber.close();
  }
}
