<?xml version="1.0" encoding="UTF-8"?>
<!-- Maven only resolves the class path. Java runs each flow from its source. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>omnikv.test</groupId>
    <artifactId>parent</artifactId>
    <version>0</version>
    <relativePath>../../support/maven/pom.xml</relativePath>
  </parent>
  <artifactId>redisson-flow</artifactId>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.redisson</groupId>
      <artifactId>redisson</artifactId>
      <version>4.9.0</version>
    </dependency>
    <dependency>
      <groupId>redis.clients</groupId>
      <artifactId>jedis</artifactId>
      <version>8.0.2</version>
    </dependency>
  </dependencies>
</project>
