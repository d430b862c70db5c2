apiVersion: v2
name: zabkeeper
description: A coordination service that speaks ZooKeeper's protocol
type: application
version: 0.19.0
appVersion: "0.19.0"
home: https://github.com/zabkeeper/zabkeeper
