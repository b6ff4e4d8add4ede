name: tests

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: tests-${{ github.ref }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

jobs:
  debian-12:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: Quick tests
            command: tests/run.sh
          - name: Compiler warnings and clang-tidy
            command: tests/lint/compiler_warnings.sh && tests/lint/clang_tidy.py
          - name: The console compiles and links for macOS
            command: python3 -m tests.lint.macos_build
          - name: AddressSanitizer and UndefinedBehaviorSanitizer
            command: >-
              cmake --preset asan && cmake --build --preset asan &&
              ctest --test-dir build/asan --output-on-failure --no-tests=error -j "$(nproc)" -LE exhaustive &&
              BARNABAS_BUILD=build/asan pytest tests/integration tests/console -n "$(nproc)" -m 'not interop and not long'
          - name: ThreadSanitizer
            command: tests/integration/tsan.sh
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: debian:12
      # Some tests create their own network and mount namespaces.
      options: --privileged --init --shm-size=1g
    steps:
      - name: Install git, with which the lint compares its baselines with the git history
        run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
      - name: Install the tools and the packages
        run: |
          . tests/python_environment.sh
          use_python_environment
          echo "$PATH" >>"$GITHUB_PATH"
          . conf/debian_packages.sh
          # shellcheck disable=SC2086
          packages_need $PACKAGES_BUILD $PACKAGES_TEST $PACKAGES_TEST_ALL
          packages_unpack_kerberos
      - name: Narrow the address randomization to what the sanitizers of Debian 12 support
        run: echo 28 >/proc/sys/vm/mmap_rnd_bits
      - run: ${{ matrix.command }}

  ubuntu:
    name: The README on ${{ matrix.system }}
    strategy:
      fail-fast: false
      matrix:
        system: ['ubuntu:22.04', 'ubuntu:24.04']
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: ${{ matrix.system }}
      options: --privileged --init --shm-size=1g
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
      - run: conf/demo.sh
      - run: tests/run.sh

  rocky-9:
    name: The installation guide on Rocky Linux 9
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: rockylinux/rockylinux:9
      options: --init
    steps:
      - run: dnf install -y git
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
      - name: Install the tools
        run: |
          . tests/python_environment.sh
          use_python_environment
          echo "$PATH" >>"$GITHUB_PATH"
      - name: Run the guide's dnf commands
        run: sed -n '/^sudo dnf install -y epel-release/,/^```/{/^```/d; s/^sudo //; p}' common/docs/building.md | bash -ex
      - run: cmake --preset release && cmake --build --preset release
      - run: BARNABAS_BUILD=build/release pytest tests/integration/test_optional_libraries.py tests/console/features/bundle/test_bundle.py::test_no_file_is_replaced_or_left_partial

  platforms:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: The README on Debian 12
            script: fresh_debian.sh bookworm
          - name: The README on Debian 13
            script: fresh_debian.sh trixie
          - name: Unit tests on arm64
            script: arm64.sh
          - name: The image under Podman
            script: image.sh
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - name: Let ordinary users create namespaces, as Debian does
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo env "PATH=$PATH" tests/service/${{ matrix.script }}

  macos:
    name: The console on macOS
    runs-on: macos-26
    timeout-minutes: 45
    env:
      BARNABAS_BUILD: build/macos
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      - run: brew bundle --file conf/Brewfile
      - run: cmake --preset macos -DBARNABAS_TESTS=ON && cmake --build --preset macos
      - run: sudo cmake --install build/macos && /usr/local/bin/barnabas --version
      - name: Install the tools of the tests
        run: |
          brew install bash kafka tmux
          python3 -m venv build/python
          build/python/bin/pip install -r tests/requirements.txt
      - name: Start Apache Kafka
        run: |
          config=$RUNNER_TEMP/server.properties
          grep -v '^log.dirs=' "$(brew --prefix)/etc/kafka/server.properties" >"$config"
          echo "log.dirs=$RUNNER_TEMP/kafka" >>"$config"
          kafka-storage format --standalone --config "$config" --cluster-id "$(kafka-storage random-uuid)"
          kafka-server-start -daemon "$config"
          kafka-topics --bootstrap-server localhost:9092 --list
      - run: build/python/bin/pytest tests/console/all_features/test_golden_screens.py tests/console/core/test_platform.py
        env:
          BARNABAS_CLUSTER: localhost:9092
      - run: bash tests/console/test_terminal_handling.sh "$PWD/build/macos/console/barnabas"

  docker:
    name: The image under Docker
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      COMPOSE_FILE: conf/container/compose.yaml
    steps:
      - uses: actions/checkout@v4
      - run: docker compose up --wait --wait-timeout 120
      - run: docker compose exec -T node-1 barnabas cluster check --wait --timeout 60
      - if: failure()
        run: docker compose logs
