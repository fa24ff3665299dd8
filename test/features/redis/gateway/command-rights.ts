/**
 * What every command and subcommand needs, with an example that succeeds if the user has it. A word
 * that begins with `@` is a key, channel or pattern, and gets a prefix. `SEED` creates the keys.
 */

/** Splits at commas and line breaks. */
function lines(text: string): string[] {
  return text.split(/[,\n]/).flatMap((line) => line.trim() || []);
}

export const SEED = lines(`
  set @s 7 ex 9999, set @t 8, hset @h f 1, rpush @l 1 2, rpush @m 1, sadd @e a b, sadd @f a
  zadd @z 1 a 2 b, zadd @y 1 a, xadd @x 1-1 f v, xadd @x 2-1 f v, xadd @w 1-1 f v
  pfadd @p a, pfadd @q b, geoadd @g 13 52 a 14 52 b
  xgroup create @x g 0, xgroup create @w g 0, xreadgroup group g c count 1 streams @x >`);

/** The payload of DUMP for the string 7, in a version whose bytes include no separator. */
const PAYLOAD = '\x00\xc0\x07\x09\x00\xa4\x3f\x19\x6e\xd7\x2d\xad\x23';

export const COMMAND_RIGHTS = {
  /** These need the keys and their database. */
  readsKeys: lines(`
    get @s, mget @s @t, strlen @s, getrange @s 0 1, substr @s 0 1, lcs @s @t
    getbit @s 0, bitcount @s, bitpos @s 1, bitfield_ro @s get u8 0
    hget @h f, hexists @h f, hstrlen @h f, hmget @h f, hlen @h, hgetall @h, hkeys @h, hvals @h
    httl @h fields 1 f, hpttl @h fields 1 f, hexpiretime @h fields 1 f, hpexpiretime @h fields 1 f
    hrandfield @h, hscan @h 0, llen @l, lindex @l 0, lrange @l 0 1, lpos @l 1
    scard @e, sismember @e a, smismember @e a, smembers @e, srandmember @e, sscan @e 0
    sinter @e @f, sintercard 2 @e @f, sunion @e @f, sdiff @e @f
    zcard @z, zscore @z a, zmscore @z a, zrank @z a, zrevrank @z a, zrandmember @z, zscan @z 0
    zcount @z 0 9, zlexcount @z - +, zinter 2 @z @y, zintercard 2 @z @y, zunion 2 @z @y, zdiff 2 @z @y
    zrange @z 0 1, zrevrange @z 0 1, zrangebyscore @z 0 9, zrevrangebyscore @z 9 0
    zrangebylex @z - +, zrevrangebylex @z + -
    xlen @x, xrange @x - +, xrevrange @x + -, xread streams @x @w 0 0, xpending @x g
    pfcount @p @q, geopos @g a, geohash @g a, geodist @g a b, geosearch @g frommember a byradius 99 km
    georadius_ro @g 13 52 99 km, georadiusbymember_ro @g a 99 km
    xinfo stream @x, xinfo groups @x, xinfo consumers @x g
    exists @s @t, touch @s @t, type @s, sort_ro @l by @* get @*, object encoding @s, object refcount @s
    dump @s, dump @x
    memory usage @s, ttl @s, pttl @s, expiretime @s, pexpiretime @s, scan 0 match @*, keys @*`),
  /** These also need the role writer. */
  writesKeys: lines(`
    set @s 1, setnx @n 1, setex @s 9 1, psetex @s 9000 1, getset @s 1, getdel @s, getex @s persist
    delex @s ifeq 7, delifeq @s 7, mset @s 1 @t 1, msetnx @n 1 @o 1, append @s 1, setrange @s 0 1
    incr @s, decr @s, incrby @s 1, decrby @s 1, incrbyfloat @s 1
    setbit @s 0 1, bitop and @n @s @t, bitfield @s set u8 0 1
    hset @h f 2, hmset @h f 2, hsetnx @h g 1, hdel @h f, hincrby @h f 1, hincrbyfloat @h f 1
    hexpire @h 9 fields 1 f, hpexpire @h 9000 fields 1 f, hpersist @h fields 1 f, hgetdel @h fields 1 f
    hexpireat @h 9000000000 fields 1 f, hpexpireat @h 9000000000000 fields 1 f
    hgetex @h fields 1 f, hsetex @h ex 9 fields 1 f 2
    lpush @l a, rpush @l a, lpushx @l a, rpushx @l a, linsert @l before 1 a, lset @l 0 a, lrem @l 0 1
    ltrim @l 0 0, lpop @l, rpop @l, lmpop 2 @n @l left, rpoplpush @l @m, lmove @l @m left left
    sadd @e c, srem @e a, smove @e @f b, spop @e
    sinterstore @n @e @f, sunionstore @n @e @f, sdiffstore @n @e @f
    zadd @z 3 c, zincrby @z 1 a, zrem @z a, zpopmin @z, zpopmax @z, zmpop 2 @n @z min
    zinterstore @n 2 @z @y, zunionstore @n 2 @z @y, zdiffstore @n 2 @z @y, zrangestore @n @z 0 1
    zremrangebyrank @z 0 0, zremrangebyscore @z 0 1, zremrangebylex @z - +
    xadd @x * f v, xtrim @x maxlen 0, xdel @x 1-1, xsetid @x 9-9, xack @x g 1-1
    xreadgroup group g c streams @x @w > >, xclaim @x g d 0 1-1, xautoclaim @x g d 0 0
    xgroup create @x h 0, xgroup setid @x g 0, xgroup destroy @x g
    xgroup createconsumer @x g d, xgroup delconsumer @x g c
    blpop @n @l 1, brpop @n @l 1, blmpop 1 2 @n @l left, brpoplpush @l @m 1, blmove @l @m left left 1
    bzpopmin @n @z 1, bzpopmax @n @z 1, bzmpop 1 2 @n @z min
    pfadd @p c, pfmerge @n @p @q, geoadd @g 15 52 c, geosearchstore @n @g frommember a byradius 99 km
    georadius @g 13 52 99 km store @n, georadiusbymember @g a 99 km storedist @n
    del @s @t, unlink @s @t, rename @s @n, renamenx @s @n, copy @s @n, copy @h @n, move @s 2
    sort @l by @* get @* store @n
    restore @n 0 ${PAYLOAD} absttl, restore @h 9000 ${PAYLOAD} replace
    expire @s 9, pexpire @s 9000, expireat @s 1, pexpireat @s 1, persist @s`),
  /** These need all keys of the database. */
  readsAll: lines('dbsize, randomkey, scan 0, keys *'),
  writesAll: lines('flushdb, flushall, swapdb 0 2'),
  /** Channels belong to no database. */
  readsChannels: lines(`
    pubsub channels @*, pubsub shardchannels @*, pubsub numsub @c @d, pubsub shardnumsub @c @d`),
  writesChannels: lines('publish @c m, spublish @c m'),
  /** The gateway starts these, and they work neither in MULTI nor in a script. */
  subscribes: lines('subscribe @c, psubscribe @*, ssubscribe @c'),
  watches: lines('watch @s @t'),
  /** These would affect all clients of the gateway, so no user may run them. */
  changesGateway: lines('config set list-max-listpack-size 5, config resetstat, sentinel reset *'),
  /** What these show or change is limited to the user. users.test.ts has a test for each. */
  isPerUser: lines(`
    client list, client kill, client unblock, script load, script exists, script flush, info
    client tracking, pubsub numpat, select, auth, hello, reset
    slowlog get, slowlog len, slowlog reset, monitor, acl whoami`),
  /** The leader checks each command that a script calls. */
  runsScript: lines('eval, evalsha, eval_ro, evalsha_ro, fcall, fcall_ro'),
  /** These concern only the user's own and the shared libraries. */
  readsLibraries: lines('function list, function stats, function dump'),
  writesLibraries: lines(
    'function load x, function restore x, function delete rights, function flush',
  ),
  /** These reveal and change nothing that belongs to another user, or always fail. */
  needsNothing: lines(`
    ping, echo, time, quit, role, wait, waitaof, multi, exec, discard, unwatch, save, shutdown, cluster, function kill
    unsubscribe, punsubscribe, sunsubscribe, script kill, script debug, config get
    object freq, object idletime, lastsave, module list, latency latest
    command count, command list, command info, command getkeys, command getkeysandflags, command docs
    client id, client getname, client setname, client setinfo, client info, client reply
    client no-evict, client no-touch, client getredir, client caching, client trackinginfo
    sentinel get-master-addr-by-name, sentinel masters, sentinel master, sentinel sentinels
    sentinel replicas, sentinel slaves`),
} as const;
