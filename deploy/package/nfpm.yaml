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

# The pages, the files to which they link, and the copyright.
- {src: "${BUILT}-manual", dst: /usr/share/doc/quord, type: tree, expand: true}
