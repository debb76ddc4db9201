<?xml version="1.0" encoding="UTF-8"?>
<!-- Describes the jar, for a Maven repository. tools/portable/pack-jar makes the jar. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>driftlock</groupId>
  <artifactId>driftlock-shedlock</artifactId>
  <version>1.0.0</version>
  <packaging>jar</packaging>
  <name>driftlock-shedlock</name>
  <description>ShedLock's locks from driftlock</description>
  <licenses>
    <license>
      <name>Apache-2.0</name>
    </license>
  </licenses>
  <properties>
    <maven.compiler.release>17</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>
  <dependencies>
    <dependency>
      <groupId>driftlock</groupId>
      <artifactId>driftlock</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>net.javacrumbs.shedlock</groupId>
      <artifactId>shedlock-core</artifactId>
      <version>7.13.0</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>
</project>
