import java.net.URI;
import redis.clients.jedis.Jedis;

/** Increments a key at the rediss:// URL in REDIS_URL. javax.net.ssl.trustStore holds the authority. */
public class Client {
  public static void main(String[] arguments) {
    try (Jedis jedis = new Jedis(URI.create(System.getenv("REDIS_URL")), 60_000)) {
      System.out.println(jedis.incr("java"));
    }
  }
}
