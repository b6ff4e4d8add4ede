# Publishes a release for a tag such as v0.14.0. A manual run builds and tests the same files, and publishes nothing.
name: release

on:
  push:
    tags: ['v[0-9]*']
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  build:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - if: github.event_name == 'push'
        run: conf/release.sh notes "$GITHUB_REF_NAME"
      - run: conf/release.sh image
      - uses: mamba-org/setup-micromamba@v2
      # The tarball contains the container's libraries, so they are upgraded first. Some tests create namespaces.
      - name: Build the packages on Debian 12
        env:
          DEBFULLNAME: The Barnabas contributors
          DEBEMAIL: ${{ github.repository_owner }}@users.noreply.github.com
        run: |
          docker run --rm --privileged --init --shm-size=1g -e DEBFULLNAME -e DEBEMAIL -v "$PWD:/src" -w /src \
            -v "$MAMBA_EXE:/usr/local/bin/micromamba:ro" debian:12 sh -ec '
            apt-get update
            apt-get -y upgrade
            apt-get -y install --no-install-recommends git ca-certificates
            git config --global --add safe.directory /src
            conf/release.sh packages'
      - run: sudo env "PATH=$PATH" conf/release.sh test
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ runner.arch }}
          path: build/packages
          if-no-files-found: error

  publish:
    if: github.event_name == 'push'
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      id-token: write # Sigstore certifies this workflow and its tag, so there is no key to keep.
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          path: build/packages
          merge-multiple: true
      - run: conf/release.sh checksums
      - uses: sigstore/cosign-installer@v4.0.0
      - run: conf/release.sh sign
      - run: conf/release.sh notes "$GITHUB_REF_NAME" | gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file - build/packages/*
        env:
          GH_TOKEN: ${{ github.token }}
