#!/usr/bin/env bash
# Builds and tests Barnabas on Debian 12 with libraries that are as old as those of Ubuntu 22.04 and RHEL 9,
# first with every feature, and then without the libraries that can be left out. glibc and OpenSSL are the host's.
#
#   tests/service/oldest_libraries.sh
#
# The old versions come from Debian 11 and from conda-forge, and are unpacked in build/oldest-files. The test is skipped
# (exit code 77) without micromamba. DEBIAN_11_MIRROR replaces the mirror.
set -eu -o pipefail
cd "$(dirname "$0")/../.."
. conf/debian_packages.sh
. tests/python_environment.sh

OLD=$PWD/build/oldest-files
LIB=$OLD/usr/lib/$(uname -m)-linux-gnu
DEBIAN_11='libarchive13 libarchive-dev libexpat1 libexpat1-dev libinih1 libinih-dev libisal2 libisal-dev libjansson4 libjansson-dev
    libjq1 libjq-dev liblz4-1 liblz4-dev libmicrohttpd12 libmicrohttpd-dev libncursesw6 libtinfo6 libncurses-dev libpcre2-8-0
    libpcre2-dev libprotobuf-c1 libprotobuf-c-dev libprotobuf23 libprotoc23 libprotobuf-dev protobuf-compiler protobuf-c-compiler
    libsnappy1v5 libsnappy-dev libsystemd0 libsystemd-dev libxxhash0 libxxhash-dev libyaml-0-2 libyaml-dev libzstd1 libzstd-dev
    uthash-dev zlib1g zlib1g-dev kafkacat'
# The tests that depend most on the libraries.
C_TESTS=(test_compress test_http_store test_os_env test_regex test_ini test_metrics)
PYTHON_TESTS=(tests/integration/test_optional_libraries.py tests/integration/test_sasl.py::Tokens
    tests/integration/test_sasl.py::Nodes::test_oauth_on_every_listener tests/integration/test_kerberos.py::OneBroker
    tests/integration/test_company_networks.py::JvmOptions tests/console/client/test_iam_login.py
    tests/console/features/bundle/test_bundle.py::test_a_bundle_has_no_secrets_or_records tests/console/features/records/test_records.py::Records::test_jq
    tests/console/features/records/test_schemas.py::Schemas::test_every_registry_and_format tests/interop/test_s3_contract.py)

unpack_debian_11() {
    local package link
    local apt=(apt-get -qq -o "Dir::Etc::SourceList=$OLD/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$OLD/apt"
        -o Dir::State::Status=/dev/null -o "Dir::Cache=$OLD/apt" -o APT::Sandbox::User=root)
    mkdir -p "$OLD/apt/partial" "$OLD/packages" "$OLD/bin"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] ${DEBIAN_11_MIRROR:-http://deb.debian.org/debian} bullseye main" \
        >"$OLD/sources.list"
    "${apt[@]}" update
    (cd "$OLD/packages" && "${apt[@]}" download $DEBIAN_11)
    for package in "$OLD"/packages/*.deb; do
        dpkg-deb -x "$package" "$OLD"
    done
    mv "$OLD"/lib/*-linux-gnu/* "$LIB"
    find "$LIB" -lname '/*' | while read -r link; do
        ln -sf "$(basename "$(readlink "$link")")" "$link"
    done
    sed -i "s|=/usr|=$OLD/usr|" "$LIB"/pkgconfig/*.pc
    wrap protoc protoc
    wrap protoc-c protoc-c
    wrap kcat kafkacat
}

# wrap NAME PROGRAM: makes the command NAME run a program of Debian 11.
wrap() {
    printf '#!/bin/sh\nLD_LIBRARY_PATH=%q exec %q "$@"\n' "$LIB" "$OLD/usr/bin/$2" >"$OLD/bin/$1"
    chmod +x "$OLD/bin/$1"
}

# Only two libraries' headers are copied, because this libcurl comes with those of OpenSSL 1.1.
install_from_conda() {
    micromamba create -q -y -p "$OLD/rhel" -c conda-forge libcurl=7.76.1 libuv=1.42
    cp -a "$OLD"/rhel/include/{curl,uv,uv.h} "$OLD/usr/include"
    cp -a "$OLD"/rhel/lib/libuv.so* "$LIB"
    for name in libcurl libuv; do
        sed "s|^libdir=.*|libdir=$LIB|; s|$OLD/rhel|$OLD/usr|" "$OLD/rhel/lib/pkgconfig/$name.pc" >"$LIB/pkgconfig/$name.pc"
    done
}

# build WITHOUT TARGET...
build() {
    cmake --preset dev -B build/oldest -DBARNABAS_WERROR=ON -DBARNABAS_WITHOUT="$1" \
        -DCMAKE_PREFIX_PATH="$OLD;$OLD/usr" -DCMAKE_C_FLAGS="-isystem $OLD/usr/include" -DCMAKE_EXE_LINKER_FLAGS="-L$LIB" \
        -DCMAKE_INSTALL_RPATH="$LIB;$OLD/rhel/lib"
    cmake --build build/oldest --target barnabasd barnabas crashing_program "${@:2}"
}

if ! command -v micromamba >/dev/null; then
    echo 'SKIP: micromamba is not installed'
    exit 77
fi
use_python_environment
packages_need $PACKAGES_BUILD $PACKAGES_TEST debian-archive-keyring
packages_unpack_kerberos
if [ ! -e "$OLD/complete" ]; then
    rm -rf "$OLD"
    unpack_debian_11
    install_from_conda
    touch "$OLD/complete"
fi
export PATH=$OLD/bin:$PATH BARNABAS_BUILD=build/oldest

build '' console_driver mock_cluster generate_tls_files test_object_store "${C_TESTS[@]}"
BARNABAS_QUICK=1 ctest --test-dir build/oldest --output-on-failure --no-tests=error -R "^($(IFS='|' && echo "${C_TESTS[*]}"))\$"
pytest -n 2 "${PYTHON_TESTS[@]}"

build 'backtrace;jose;microhttpd'
pytest tests/integration/test_optional_libraries.py tests/integration/test_crash_report.py::test_the_offsets_of_a_stripped_program_can_be_resolved
