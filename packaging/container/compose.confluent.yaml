# A typical cluster of Confluent's ZooKeeper image, in which only the image was replaced. The volumes must be listed: Compose
# does not hand the anonymous ones of Confluent's image on to this one, and the servers would start empty.
services:
  zookeeper1:
    image: zabkeeper
    hostname: zookeeper1
    volumes:
      - data1:/var/lib/zookeeper/data
      - log1:/var/lib/zookeeper/log
    ports:
      - 2181:2181
    environment:
      ZOOKEEPER_SERVER_ID: 1
      ZOOKEEPER_CLIENT_PORT: 2181
      ZOOKEEPER_TICK_TIME: 2000
      ZOOKEEPER_INIT_LIMIT: 5
      ZOOKEEPER_SYNC_LIMIT: 2
      ZOOKEEPER_SERVERS: zookeeper1:2888:3888;zookeeper2:2888:3888;zookeeper3:2888:3888

  zookeeper2:
    image: zabkeeper
    hostname: zookeeper2
    volumes:
      - data2:/var/lib/zookeeper/data
      - log2:/var/lib/zookeeper/log
    ports:
      - 2182:2181
    environment:
      ZOOKEEPER_SERVER_ID: 2
      ZOOKEEPER_CLIENT_PORT: 2181
      ZOOKEEPER_TICK_TIME: 2000
      ZOOKEEPER_INIT_LIMIT: 5
      ZOOKEEPER_SYNC_LIMIT: 2
      ZOOKEEPER_SERVERS: zookeeper1:2888:3888;zookeeper2:2888:3888;zookeeper3:2888:3888

  zookeeper3:
    image: zabkeeper
    hostname: zookeeper3
    volumes:
      - data3:/var/lib/zookeeper/data
      - log3:/var/lib/zookeeper/log
    ports:
      - 2183:2181
    environment:
      ZOOKEEPER_SERVER_ID: 3
      ZOOKEEPER_CLIENT_PORT: 2181
      ZOOKEEPER_TICK_TIME: 2000
      ZOOKEEPER_INIT_LIMIT: 5
      ZOOKEEPER_SYNC_LIMIT: 2
      ZOOKEEPER_SERVERS: zookeeper1:2888:3888;zookeeper2:2888:3888;zookeeper3:2888:3888

volumes: {data1: {}, log1: {}, data2: {}, log2: {}, data3: {}, log3: {}}
