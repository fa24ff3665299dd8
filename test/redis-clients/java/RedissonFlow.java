import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.redisson.Redisson;
import org.redisson.api.RAtomicLong;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** Runs one round with Redisson's locks for each key on standard input, and then prints the key. */
public class RedissonFlow {
  static final int CONTENDERS = 4;
  static final ExecutorService threads = Executors.newFixedThreadPool(CONTENDERS);

  static void check(boolean holds, String claim) {
    if (!holds) throw new AssertionError("expected that " + claim);
  }

  static void round(RLock lock, RAtomicLong counter) throws Exception {
    lock.lock();
    lock.lock();
    check(lock.getHoldCount() == 2, "the lock is reentrant");
    check(!threads.submit(() -> lock.tryLock()).get(), "a held lock is refused");
    lock.unlock();
    lock.unlock();

    // Only the lock keeps these increments from overwriting each other. Waiters use pub/sub.
    Callable<Void> increment = () -> {
      lock.lock();
      counter.set(counter.get() + 1);
      lock.unlock();
      return null;
    };
    for (Future<Void> done : threads.invokeAll(Collections.nCopies(CONTENDERS, increment))) {
      done.get();
    }
    check(counter.getAndDelete() == CONTENDERS, "every increment counts");
    check(!lock.isLocked(), "the lock is free");
  }

  public static void main(String[] args) {
    try {
      Config config = new Config();
      // These are the settings that docs/redis/connecting.md recommends.
      config.useSingleServer()
          .setAddress(System.getenv("REDIS_URL"))
          .setRetryAttempts(0)
          .setTimeout(30_000);
      RedissonClient redisson = Redisson.create(config);
      BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
      for (String key; (key = input.readLine()) != null; ) {
        round(redisson.getLock(key), redisson.getAtomicLong(key + ":n"));
        round(redisson.getFairLock(key + ":fair"), redisson.getAtomicLong(key + ":n"));
        System.out.println(key);
      }
      redisson.shutdown();
      System.exit(0);
    } catch (Throwable error) {
      // Redisson's threads would keep the process alive.
      error.printStackTrace();
      System.exit(1);
    }
  }
}
