<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>omnikv.test</groupId>
    <artifactId>parent</artifactId>
    <version>0</version>
    <relativePath>../../support/maven/pom.xml</relativePath>
  </parent>
  <artifactId>tls-client</artifactId>
  <dependencies>
    <dependency>
      <groupId>redis.clients</groupId>
      <artifactId>jedis</artifactId>
      <version>8.0.2</version>
    </dependency>
  </dependencies>
</project>
