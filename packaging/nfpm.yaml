# 'make packages' builds a .deb and a .rpm from the files that 'make install' puts into bin/root.
name: zabkeeper
arch: ${PACKAGE_ARCH}
version: ${PACKAGE_VERSION}
version_schema: none
section: net
priority: optional
maintainer: The zabkeeper authors <zabkeeper@users.noreply.github.com>
homepage: https://github.com/zabkeeper/zabkeeper
license: Apache-2.0
description: |
  A coordination service that speaks ZooKeeper's protocol
  Configuration, locks, leader election and group membership for distributed
  programs, in one static binary. Every ZooKeeper client can use it.
contents:
  - src: bin/root
    dst: /
    type: tree
  - src: bin/server.toml
    dst: /etc/zabkeeper/server.toml
    type: config|noreplace
    file_info: {mode: 0640}
    packager: rpm
  # As a conffile, it would make dpkg ask a question at each upgrade that changes a comment in it, and fail without a terminal.
  - src: bin/server.toml
    dst: /usr/share/zabkeeper/server.toml
    packager: deb
  - dst: /etc/zabkeeper
    type: dir
    packager: deb
  - src: packaging/needrestart.conf
    dst: /etc/needrestart/conf.d/zabkeeper.conf
    type: config
    file_info: {mode: 0644}
    packager: deb
  - src: LICENSE
    dst: /usr/share/doc/zabkeeper/copyright
  - src: /usr/share/zsh/site-functions/_zabkeeper
    dst: /usr/share/zsh/vendor-completions/_zabkeeper # where Debian's zsh looks
    type: symlink
    packager: deb
overrides:
  deb:
    depends: [passwd]
  rpm:
    depends: [shadow-utils]
scripts:
  postinstall: packaging/after-install.sh
  preremove: packaging/before-remove.sh
  postremove: packaging/after-remove.sh
