# A typical cluster of the official ZooKeeper image, in which only the image was replaced.
services:
  zoo1:
    image: zabkeeper
    restart: always
    hostname: zoo1
    volumes:
      - data1:/data
      - log1:/datalog
    ports:
      - 2181:2181
    environment:
      ZOO_MY_ID: 1
      ZOO_SERVERS: server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181 server.3=zoo3:2888:3888;2181

  zoo2:
    image: zabkeeper
    restart: always
    hostname: zoo2
    volumes:
      - data2:/data
      - log2:/datalog
    ports:
      - 2182:2181
    environment:
      ZOO_MY_ID: 2
      ZOO_SERVERS: server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181 server.3=zoo3:2888:3888;2181

  zoo3:
    image: zabkeeper
    restart: always
    hostname: zoo3
    volumes:
      - data3:/data
      - log3:/datalog
    ports:
      - 2183:2181
    environment:
      ZOO_MY_ID: 3
      ZOO_SERVERS: server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181 server.3=zoo3:2888:3888;2181

volumes: {data1: {}, log1: {}, data2: {}, log2: {}, data3: {}, log3: {}}
