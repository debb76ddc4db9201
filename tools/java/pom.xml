<?xml version="1.0" encoding="UTF-8"?>
<!-- Describes the jar, for a Maven repository. tools/portable/pack-jar makes the jar. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>driftlock</groupId>
  <artifactId>driftlock</artifactId>
  <version>1.0.0</version>
  <packaging>jar</packaging>
  <name>driftlock</name>
  <description>Distributed locks with leases and fencing tokens, for Linux</description>
  <licenses>
    <license>
      <name>Apache-2.0</name>
    </license>
  </licenses>
  <properties>
    <maven.compiler.release>17</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>
</project>
