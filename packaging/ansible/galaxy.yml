namespace: zabkeeper
name: cluster
version: 0.19.0
readme: README.md
description: Runs a zabkeeper cluster on machines of Debian's or Red Hat's family
authors: [The zabkeeper authors]
license: [Apache-2.0]
tags: [database, infrastructure, zookeeper]
repository: https://github.com/zabkeeper/zabkeeper
