# Named volumes for compose.official.yaml. A cluster that has run without them would start empty, so restore a backup then.
services:
  zoo1:
    volumes:
      - data1:/data
      - log1:/datalog
  zoo2:
    volumes:
      - data2:/data
      - log2:/datalog
  zoo3:
    volumes:
      - data3:/data
      - log3:/datalog

volumes: {data1: {}, log1: {}, data2: {}, log2: {}, data3: {}, log3: {}}
