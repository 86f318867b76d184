apiVersion: v2
name: quord
description: One big Redis that does not lose writes
type: application
home: https://github.com/quorddb/quord
# `make dist` sets both versions.
version: 0.8.0
appVersion: v0.8.0
kubeVersion: ">=1.25.0-0"
