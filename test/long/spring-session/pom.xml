<?xml version="1.0" encoding="UTF-8"?>
<!-- Maven only resolves the class path. Java runs SessionExpiry.java from its source. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>omnikv.test</groupId>
    <artifactId>parent</artifactId>
    <version>0</version>
    <relativePath>../../support/maven/pom.xml</relativePath>
  </parent>
  <artifactId>session-expiry</artifactId>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.springframework.session</groupId>
      <artifactId>spring-session-data-redis</artifactId>
      <version>4.2.0</version>
    </dependency>
    <dependency>
      <groupId>io.lettuce</groupId>
      <artifactId>lettuce-core</artifactId>
      <version>7.9.0.RELEASE</version>
    </dependency>
  </dependencies>
</project>
