import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.List;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.RedisTemplate;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.PatternTopic;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;
import org.springframework.data.redis.serializer.RedisSerializer;
import org.springframework.session.Session;
import org.springframework.session.SessionRepository;
import org.springframework.session.data.redis.RedisIndexedSessionRepository;
import org.springframework.session.data.redis.config.ConfigureNotifyKeyspaceEventsAction;
import org.springframework.session.events.SessionExpiredEvent;

/**
 * Sets up the indexed repository as EnableRedisIndexedHttpSession does. For each line `USER SECONDS`
 * on standard input it creates a session and prints `created USER`, and later `expired USER`.
 */
public class SessionExpiry {
  public static void main(String[] args) throws Exception {
    var configuration = LettuceConnectionFactory.createRedisConfiguration(System.getenv("REDIS_URL"));
    var factory = new LettuceConnectionFactory(configuration);
    factory.afterPropertiesSet();
    try (var connection = factory.getConnection()) {
      new ConfigureNotifyKeyspaceEventsAction().configure(connection);
    }

    var template = new RedisTemplate<String, Object>();
    template.setConnectionFactory(factory);
    template.setKeySerializer(RedisSerializer.string());
    template.setHashKeySerializer(RedisSerializer.string());
    template.afterPropertiesSet();
    var repository = new RedisIndexedSessionRepository(template);
    repository.setApplicationEventPublisher(event -> {
      if (event instanceof SessionExpiredEvent expired) {
        Session session = expired.getSession();
        System.out.println("expired " + session.<String>getAttribute("user"));
      }
    });

    var container = new RedisMessageListenerContainer();
    container.setConnectionFactory(factory);
    container.addMessageListener(repository, List.of(
        new ChannelTopic(repository.getSessionDeletedChannel()),
        new ChannelTopic(repository.getSessionExpiredChannel()),
        new PatternTopic(repository.getSessionCreatedChannelPrefix() + "*")));
    container.afterPropertiesSet();
    container.start();

    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      var words = line.split(" ");
      create(repository, words[0], Duration.ofSeconds(Long.parseLong(words[1])));
      System.out.println("created " + words[0]);
    }
    System.exit(0);
  }

  static <S extends Session> void create(SessionRepository<S> repository, String user, Duration timeout) {
    S session = repository.createSession();
    session.setAttribute("user", user);
    session.setMaxInactiveInterval(timeout);
    repository.save(session);
  }
}
