import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SocketOptions;
import io.lettuce.core.SslOptions;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import java.io.File;
import java.time.Duration;

/** Pushes to a list and reads it with Lettuce's cluster client. Prints `added N` and `ran N`. */
public class LettuceApp {
  public static void main(String[] args) throws InterruptedException {
    var seed =
        RedisURI.Builder.redis(System.getenv("SEEDS"), 6379)
            .withSsl(true)
            .withAuthentication(System.getenv("REDIS_USER"), System.getenv("REDIS_PASSWORD"))
            .withTimeout(Duration.ofSeconds(15))
            .build();
    var client = RedisClusterClient.create(seed);
    var refresh = ClusterTopologyRefreshOptions.builder().enablePeriodicRefresh(Duration.ofSeconds(5));
    client.setOptions(
        ClusterClientOptions.builder()
            .topologyRefreshOptions(refresh.build())
            .socketOptions(SocketOptions.builder().connectTimeout(Duration.ofSeconds(10)).build())
            .sslOptions(SslOptions.builder().trustManager(new File(System.getenv("CA_FILE"))).build())
            .build());
    var redis = client.connect().sync();
    long seen = 0;
    for (int n = 0; ; n++) {
      try {
        redis.rpush("lettuce", String.valueOf(n));
        System.out.println("added " + n);
        for (String job : redis.lrange("lettuce", seen, -1)) {
          System.out.println("ran " + job);
          seen++;
        }
      } catch (RedisException error) {
        System.err.println("lettuce: " + error);
      }
      Thread.sleep(200);
    }
  }
}
