name: weekly

on:
  schedule:
    - cron: "17 3 * * 0"
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  libraries:
    name: Bundled libraries of the newest release
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v4
      - name: Fail if Debian has newer versions
        run: |
          tag=$(gh release list --exclude-drafts --exclude-pre-releases --limit 1 --json tagName --jq '.[].tagName')
          [ -n "$tag" ] || { echo 'There is no release yet.'; exit 0; }
          gh release download "$tag" --pattern '*-x86_64.cdx.json' --output release.cdx.json
          docker run --rm -v "$PWD:/src:ro" -w /src python:3.15-slim-bookworm sh -ec '
            apt-get update
            conf/portable/sbom.py check release.cdx.json'

  kafka:
    name: Comparison with Apache Kafka
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: debian:12
      options: --privileged --init --shm-size=1g
    steps:
      - uses: actions/checkout@v4
      - name: Install the toolchains of the clients
        run: |
          . conf/debian_packages.sh
          packages_need bzip2 ca-certificates curl git libatomic1
      - uses: actions/setup-go@v5
        with:
          go-version-file: tests/interop/go/go.mod
          cache: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
      - run: |
          micromamba create -q -y -p /opt/java -c conda-forge --override-channels openjdk=25 maven
          ln -s /opt/java/bin/{java,javac,keytool,mvn} /usr/local/bin
      - name: Narrow the address randomization to what the sanitizers of Debian 12 support
        run: echo 28 >/proc/sys/vm/mmap_rnd_bits
      - run: tests/long.sh interop

  mutants:
    name: Mutants
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4]
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: debian:12
      options: --privileged --init --shm-size=1g
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
      - name: Install the packages and the tools
        run: |
          . conf/debian_packages.sh
          # shellcheck disable=SC2086
          packages_need $PACKAGES_BUILD $PACKAGES_TEST ca-certificates
          . tests/python_environment.sh
          use_python_environment
          echo "$PATH" >>"$GITHUB_PATH"
      - run: basename -s .mutant tests/mutants/*.mutant | sed -n '${{ matrix.part }}~4p' | xargs tests/mutants/run.py

  fuzzers:
    name: Fuzzers
    permissions:
      contents: read
      actions: read
    runs-on: ubuntu-24.04
    timeout-minutes: 340
    container:
      image: debian:12
      options: --privileged --init
    env:
      FUZZ_SECONDS: 300
    steps:
      - uses: actions/checkout@v4
      - name: Narrow the address randomization to what the sanitizers of Debian 12 support
        run: echo 28 >/proc/sys/vm/mmap_rnd_bits
      # An artifact keeps the corpus, because an entry of the cache expires after a week without use.
      - name: Find the last run that saved its corpus
        id: last
        uses: actions/github-script@v7
        with:
          result-encoding: string
          script: |
            const found = await github.rest.actions.listArtifactsForRepo({...context.repo, name: 'fuzzer-corpus'});
            const isOwn = run => run.head_repository_id === run.repository_id;
            return found.data.artifacts.find(a => !a.expired && isOwn(a.workflow_run))?.workflow_run.id ?? '';
      - if: steps.last.outputs.result != ''
        uses: actions/download-artifact@v4
        with:
          name: fuzzer-corpus
          path: build/fuzz/corpus
          run-id: ${{ steps.last.outputs.result }}
          github-token: ${{ github.token }}
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates
      - uses: mamba-org/setup-micromamba@v2
      - run: tests/long.sh fuzz
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: fuzzer-corpus
          path: build/fuzz/corpus
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: fuzzer-failures
          path: |
            build/fuzz/found
            build/fuzz/*.log
