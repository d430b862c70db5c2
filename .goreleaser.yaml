# Builds a release: 'goreleaser release' in a clean checkout of a tag (see CONTRIBUTING.md).
version: 2
project_name: zabkeeper
dist: bin/release
before:
  hooks:
    - make packages VERSION={{ .Version }} ARCHITECTURES="amd64 arm64"
builds:
  - env: [CGO_ENABLED=0]
    flags: [-trimpath]
    ldflags: ["-s -w -X github.com/zabkeeper/zabkeeper/cli/console.release={{ .Version }}"]
    goos: [linux, darwin]
    goarch: [amd64, arm64]
    mod_timestamp: "{{ .CommitTimestamp }}"
archives:
  - wrap_in_directory: true
    files:
      - LICENSE
      - src: bin/root/usr/share/doc/zabkeeper # the manual, with README.md and THIRD-PARTY-NOTICES
        dst: .
      - src: bin/root/usr/share/man/man1/*
        dst: man1
        strip_parent: true
      - src: packaging/zabkeeper.service
        strip_parent: true
      - src: packaging/replace.conf
        strip_parent: true
      - src: packaging/check-service
        strip_parent: true
checksum:
  name_template: SHA256SUMS
  extra_files: [{glob: bin/packages/*}]
release:
  draft: true # a person reads it before it is published
  extra_files: [{glob: bin/packages/*}]
# The release's section of CHANGELOG.md is passed with --release-notes, which changelog.disable would turn off, too.
snapshot:
  version_template: "{{ .Env.VERSION }}" # 'make release' takes it from the source, because a clone may have no tags
