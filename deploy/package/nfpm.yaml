# The deb and the rpm. `make dist` sets the variables; BUILT holds the binary and the generated files.
name: quord
version: ${VERSION}
arch: ${ARCH}
section: database
maintainer: The Quord project
homepage: https://github.com/quorddb/quord
license: Apache-2.0
description: |-
  replicated key-value store that speaks the Redis protocol
  Any Redis client can use any key through any node. An acknowledged write is
  on the disks of a majority of its replicas.
umask: 0o022
scripts:
  preinstall: deploy/package/preinstall.sh
  postinstall: deploy/package/postinstall.sh
  preremove: deploy/package/preremove.sh
rpm:
  buildhost: localhost
overrides:
  deb: {depends: [passwd], recommends: [ca-certificates]}
  rpm: {depends: [/usr/sbin/useradd]}
contents:
- {src: "${BUILT}/quord", dst: /usr/bin/quord, expand: true, file_info: {mode: 0o755}}
- {src: deploy/systemd/*, dst: /usr/lib/systemd/system/}

- {dst: /etc/quord, type: dir, file_info: {mode: 0o750, group: quord}}
- {src: deploy/package/quord.yaml, dst: /etc/quord/quord.yaml, type: config|noreplace, file_info: {mode: 0o640, group: quord}}
- {src: deploy/package/env, dst: /etc/quord/env, type: config|noreplace, file_info: {mode: 0o600}}
- {src: deploy/package/backup.env, dst: /etc/quord/backup.env, type: config|noreplace, file_info: {mode: 0o600}}
- {src: deploy/package/standby.env, dst: /etc/quord/standby.env, type: config|noreplace, file_info: {mode: 0o600}}
- {dst: /var/lib/quord, type: dir, file_info: {mode: 0o700, owner: quord, group: quord}}
- {dst: /var/backups/quord, type: dir, file_info: {mode: 0o700, owner: quord, group: quord}}

- {src: "${BUILT}/completions/quord.bash", dst: /usr/share/bash-completion/completions/quord, expand: true}
- {src: "${BUILT}/completions/quord.fish", dst: /usr/share/fish/vendor_completions.d/quord.fish, expand: true}
- {src: "${BUILT}/completions/quord.zsh", dst: /usr/share/zsh/vendor-completions/_quord, expand: true, packager: deb}
- {src: "${BUILT}/completions/quord.zsh", dst: /usr/share/zsh/site-functions/_quord, expand: true, packager: rpm}

- {src: "${BUILT}/LICENSES", dst: /usr/share/doc/quord/copyright, expand: true}
- {src: "*.md", dst: /usr/share/doc/quord/}
- {src: doc, dst: /usr/share/doc/quord/doc, type: tree}
# The pages link to these files.
- {src: deploy/haproxy.cfg, dst: /usr/share/doc/quord/deploy/haproxy.cfg}
- {src: deploy/monitoring, dst: /usr/share/doc/quord/deploy/monitoring, type: tree}
- {src: deploy/compose.yaml, dst: /usr/share/doc/quord/deploy/compose.yaml}
- {src: deploy/Dockerfile, dst: /usr/share/doc/quord/deploy/Dockerfile}
- {src: deploy/helm/quord/values.yaml, dst: /usr/share/doc/quord/deploy/helm/quord/values.yaml}
- {src: internal/cli/keycopy/doc.go, dst: /usr/share/doc/quord/internal/cli/keycopy/doc.go}
- {src: internal/front/audit/doc.go, dst: /usr/share/doc/quord/internal/front/audit/doc.go}
- {src: internal/redis/ledger/doc.go, dst: /usr/share/doc/quord/internal/redis/ledger/doc.go}
- {src: internal/redis/search/aggregate/doc.go, dst: /usr/share/doc/quord/internal/redis/search/aggregate/doc.go}
- {src: internal/redis/search/query/doc.go, dst: /usr/share/doc/quord/internal/redis/search/query/doc.go}
- {src: LICENSE, dst: /usr/share/doc/quord/LICENSE}
