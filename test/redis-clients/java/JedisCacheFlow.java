import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.csc.CacheConfig;
import redis.clients.jedis.util.JedisURIHelper;

/** Runs one round with Jedis's cache for each key on standard input, and then prints the key. */
public class JedisCacheFlow {
  /** All rounds use one key, so it is cached whenever the leader dies. */
  static final String KEY = "jedis:cached";

  static boolean isCached(RedisClient reader, String value) {
    long hits = reader.getCache().getStats().getHitCount();
    return value.equals(reader.get(KEY)) && reader.getCache().getStats().getHitCount() > hits;
  }

  public static void main(String[] args) throws Exception {
    URI url = URI.create(System.getenv("REDIS_URL"));
    var address = JedisURIHelper.getHostAndPort(url);
    var config =
        DefaultJedisClientConfig.builder()
            .resp3()
            .password(JedisURIHelper.getPassword(url))
            .timeoutMillis(30_000)
            .build();
    try (var writer = RedisClient.builder().hostAndPort(address).clientConfig(config).build();
        var reader =
            RedisClient.builder()
                .hostAndPort(address)
                .clientConfig(config)
                .cacheConfig(CacheConfig.builder().build())
                .build()) {
      var input = new BufferedReader(new InputStreamReader(System.in));
      for (String line; (line = input.readLine()) != null; ) {
        writer.set(KEY, line);
        while (!isCached(reader, line)) Thread.sleep(10);
        System.out.println(line);
      }
    }
  }
}
