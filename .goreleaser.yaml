# `make packages` builds these without publishing them.
version: 2
project_name: failshut
dist: bin/dist

before:
  hooks:
    - tools/stage-package

builds:
  - main: ./cmd/failshut
    env: [CGO_ENABLED=0]
    goos: [linux, darwin]
    goarch: [amd64, arm64]
    flags: [-trimpath, -pgo=cmd/failshut/release.pgo]
    ldflags:
      - -s
      - -X github.com/failshut/failshut/internal/cli.linkedCommit={{ .FullCommit }}{{ if .IsGitDirty }}+dirty{{ end }}
    mod_timestamp: "{{ .CommitTimestamp }}"

archives:
  - files:
      - {src: bin/_package/manual, dst: .}
      - {src: bin/_package/completions/*, dst: completions, strip_parent: true}

nfpms:
  - formats: [deb]
    maintainer: The Failshut authors
    homepage: https://github.com/failshut/failshut
    license: Apache-2.0
    section: misc
    description: Trading runtime with fail-closed risk controls
    dependencies: [adduser, ca-certificates]
    scripts:
      postinstall: deploy/systemd/postinst
      preremove: deploy/systemd/prerm
    contents:
      - {src: deploy/systemd/*.service, dst: /usr/lib/systemd/system/}
      - {src: bin/_package/completions/failshut.bash, dst: /usr/share/bash-completion/completions/failshut}
      - {src: bin/_package/completions/failshut.zsh, dst: /usr/share/zsh/vendor-completions/_failshut}
      - {src: bin/_package/completions/failshut.fish, dst: /usr/share/fish/vendor_completions.d/failshut.fish}
      - {src: LICENSE, dst: /usr/share/doc/failshut/copyright}
      - {src: bin/_package/manual, dst: /usr/share/doc/failshut, type: tree}
      - {src: examples/backtest/ACME.csv, dst: /usr/share/failshut/examples/ACME.csv}
      - {src: examples/cluster/*.yaml, dst: /usr/share/failshut/examples/}

changelog:
  disable: true # CHANGELOG.md is maintained instead

release:
  github: {owner: failshut, name: failshut}
