name: tests

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  debian-12:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    container:
      image: debian:12
      # Some tests create their own network and mount namespaces.
      options: --privileged --init --shm-size=1g
    steps:
      - uses: actions/checkout@v4
      - name: Build and test
        run: tests/run.sh
      - name: Compiler warnings and clang-tidy
        run: |
          apt-get install -y --no-install-recommends clang-14 clang-tidy-14
          tests/lint/compiler_warnings.sh
          tests/lint/clang_tidy.sh
