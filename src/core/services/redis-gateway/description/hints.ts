/**
 * The hints of COMMAND INFO that omnikv itself does not use: how a command treats its keys, and whether
 * it is fast or may need memory. A test compares them with those of Redis. A command that is not listed
 * gets the cautious default.
 */

function namesOf(text: string): string[] {
  return text.trim().split(/\s+/);
}

export const FAST = new Set(
  namesOf(`
    append auth bitfield_ro bzpopmax bzpopmin dbsize decr decrby discard echo exists expire expireat
    expiretime get getbit getdel getex getset hdel hello hexists hget hincrby hincrbyfloat hlen hmget
    hexpire hexpireat hexpiretime hgetdel hgetex hpersist hpexpire hpexpireat hpexpiretime hpttl hsetex httl
    hmset hset hsetnx hstrlen incr incrby incrbyfloat lastsave llen lpop lpush lpushx mget move multi persist
    pexpire pexpireat pexpiretime pfadd ping pttl publish quit renamenx reset role rpop rpush rpushx
    sadd scard select setnx sismember smismember smove spop spublish srem strlen swapdb time touch ttl
    type unlink unwatch watch xack xadd xautoclaim xclaim xdel xlen xsetid zadd zcard zcount zincrby
    zlexcount zmscore zpopmax zpopmin zrank zrem zrevrank zscore`),
);

export const NEEDS_MEMORY = new Set(
  namesOf(`
    append bitfield bitop blmove brpoplpush copy decr decrby geoadd georadius georadiusbymember
    geosearchstore getset hincrby hincrbyfloat hmset hset hsetex hsetnx incr incrby incrbyfloat linsert lmove
    lpush lpushx lset mset msetnx pfadd pfmerge psetex restore rpoplpush rpush rpushx sadd sdiffstore
    set setbit setex setnx setrange sinterstore sort sunionstore xadd xgroup|create
    xgroup|createconsumer xsetid zadd zdiffstore zincrby zinterstore zrangestore zunionstore
    function|load function|restore`),
);

/** Redis's categories besides those that follow from a command's group and flags. */
const CATEGORIES: Readonly<Record<string, string>> = {
  'admin dangerous': `client|kill client|list client|no-evict client|unblock config|get config|set
    config|resetstat lastsave latency|latest module|list monitor role save shutdown slowlog|get
    slowlog|len slowlog|reset`,
  dangerous: 'flushall flushdb info keys restore swapdb',
  'set sortedset list dangerous': 'sort sort_ro',
  connection: `command|count command|docs command|getkeys command|getkeysandflags command|info
    command|list wait waitaof`,
};

export function extraCategoriesOf(name: string): string[] {
  const found = Object.entries(CATEGORIES).find(([, names]) => namesOf(names).includes(name));
  return found?.[0].split(' ') ?? [];
}

/** The flags of the first key, and after a slash those of the others, if they differ. */
const KEY_FLAGS: Readonly<Record<string, string>> = {
  RO: `exists hexists hlen hstrlen llen memory|usage object|encoding object|freq object|idletime
    object|refcount scard sismember strlen touch type watch xlen zcard`,
  'RO access': 'xreadgroup',
  'RW access': 'pfcount',
  'RW insert': `append hsetnx linsert lpush lpushx pfadd rpush rpushx sadd xgroup|create
    xgroup|createconsumer`,
  'RW update': `expire expireat geoadd hmset hset lset persist pexpire pexpireat setrange xack xadd
    xclaim xgroup|setid xsetid zadd hexpire hexpireat hpersist hpexpire hpexpireat hsetex`,
  'RW delete': `hdel lrem ltrim srem xautoclaim xdel xgroup|delconsumer xgroup|destroy xtrim zrem
    zremrangebylex zremrangebyrank zremrangebyscore`,
  'RW access delete': `blmpop blpop brpop bzmpop bzpopmax bzpopmin getdel lmpop lpop rpop spop zmpop
    zpopmax zpopmin hgetdel`,
  'RW access update variable_flags': 'bitfield set',
  'OW insert': 'msetnx setnx',
  'OW update': 'mset psetex restore setex',
  'RM delete': 'del unlink',
  not_key: 'spublish ssubscribe sunsubscribe',
  'OW update/RO access': `bitop geosearchstore sdiffstore sunionstore zdiffstore zinterstore
    zrangestore zunionstore`,
  'RW update/RO access': 'sinterstore',
  'RW access insert/RO access': 'pfmerge',
  'RO access/OW update': 'copy georadius georadiusbymember sort',
  'RW access delete/RW insert': 'blmove brpoplpush lmove rpoplpush smove',
  'RW access delete/OW update': 'rename',
  'RW access delete/OW insert': 'renamenx',
};

export type KeyFlags = readonly string[];

const KEY_FLAGS_BY_NAME = new Map(
  Object.entries(KEY_FLAGS).flatMap(([flags, names]) =>
    namesOf(names).map((name) => [name, flags] as const),
  ),
);

/** `others` is undefined if all keys have the flags of the first. */
export function keyFlagsOf(
  name: string,
  isRead: boolean,
): { first: KeyFlags; others: KeyFlags | undefined } {
  const flags = KEY_FLAGS_BY_NAME.get(name) ?? (isRead ? 'RO access' : 'RW access update');
  const [first, others] = flags.split('/').map((words) => words.split(' '));
  return { first: first!, others };
}
