<!-- The output of Driver is its protocol, so the client must not log there. -->
<configuration><root level="OFF"/></configuration>
