# `make packages` builds these without publishing them.
version: 2
project_name: failshut
dist: bin/dist

before:
  hooks:
    - sh -c 'mkdir -p bin/completions && go build -o bin/failshut ./cmd/failshut && for s in bash zsh fish; do bin/failshut completion $s >bin/completions/failshut.$s; done'

builds:
  - main: ./cmd/failshut
    env: [CGO_ENABLED=0]
    goos: [linux, darwin]
    goarch: [amd64, arm64]
    flags: [-trimpath]
    ldflags: [-s]
    mod_timestamp: "{{ .CommitTimestamp }}"

archives:
  - files:
      - LICENSE
      - README.md
      - CHANGELOG.md
      - docs
      - deploy
      - examples/backtest/ACME.csv
      - examples/cluster/*.yaml
      - {src: bin/completions/*, dst: completions, strip_parent: true}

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
      - {src: deploy/systemd/failshut.service, dst: /usr/lib/systemd/system/failshut.service}
      - {src: bin/completions/failshut.bash, dst: /usr/share/bash-completion/completions/failshut}
      - {src: bin/completions/failshut.zsh, dst: /usr/share/zsh/vendor-completions/_failshut}
      - {src: bin/completions/failshut.fish, dst: /usr/share/fish/vendor_completions.d/failshut.fish}
      - {src: LICENSE, dst: /usr/share/doc/failshut/copyright}
      - {src: docs, dst: /usr/share/doc/failshut/docs, type: tree}
      - {src: examples/backtest/ACME.csv, dst: /usr/share/failshut/examples/ACME.csv}
      - {src: examples/cluster/*.yaml, dst: /usr/share/failshut/examples/}

changelog:
  disable: true # CHANGELOG.md is maintained instead

release:
  github: {owner: failshut, name: failshut}
