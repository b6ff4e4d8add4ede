# Lists of required Debian packages, and functions that install them. Sourced by the demo and the test scripts.
# conf/toolchain.sh provides the compiler, CMake and Python. Debian's gcc brings binutils and libbacktrace.
PACKAGES_BUILD='gcc libc6-dev ninja-build pkg-config libuv1-dev libncurses-dev libinih-dev
    zlib1g-dev libsnappy-dev liblz4-dev libzstd-dev libisal-dev uthash-dev libjansson-dev libsystemd-dev libssl-dev
    libsodium-dev libxxhash-dev libpcre2-dev libjq-dev libjose-dev libcurl4-openssl-dev libmicrohttpd-dev
    libexpat1-dev libyaml-dev libarchive-dev libkrb5-dev libprotobuf-c-dev libprotobuf-dev protobuf-compiler protobuf-c-compiler'
# Shared libraries that the two programs need at run time, by their names in Debian 12.
PACKAGES_RUN='libuv1 libncursesw6 libinih1 zlib1g libsnappy1v5 liblz4-1 libzstd1 libisal2 libjansson4 libsystemd0 libssl3 libsodium23 libpcre2-8-0
    libxxhash0 libjq1 libjose0 ca-certificates libcurl4 libexpat1 libyaml-0-2 libarchive13 libmicrohttpd12 libprotobuf-c1 libgssapi-krb5-2 libkrb5-3'
PACKAGES_DEMO='kcat iproute2'
# Tools with which CPack strips the programs and finds their dependencies.
PACKAGES_DEB='binutils dpkg-dev file'
# Tools and data for the tarball and the RPM.
PACKAGES_PORTABLE='binutils patchelf rpm ncurses-base'
PACKAGES_TEST='kcat librdkafka-dev iproute2 libcmocka-dev tmux procps binutils openssl valgrind e2fsprogs xfsprogs mount
    curl libsasl2-modules-gssapi-mit libss2 libverto1 libverto-libev1'
# Additional packages for tests/run.sh --ci and --all, and for tests/long.sh.
PACKAGES_TEST_ALL='clang-22 clang-tidy-22 libclang-rt-22-dev clang-format-22 llvm-22 lld-22 systemd systemd-container debootstrap lintian
    clang-tools-22 ccache shellcheck zsh'
if grep -qsx UBUNTU_CODENAME=jammy /etc/os-release; then
    PACKAGES_DEMO=kafkacat${PACKAGES_DEMO#kcat} PACKAGES_TEST=kafkacat${PACKAGES_TEST#kcat}
    PATH=$PATH:$PWD/conf/demo/ubuntu-22.04
fi

# packages_missing NAME...: prints the packages that are not installed.
packages_missing() {
    local name states
    states=$(dpkg-query -W -f ' ${Package}: ${Status} ${Package}:${Architecture}: ${Status}\n' "$@" 2>/dev/null)
    for name in "$@"; do
        case $states in
        *" $name: install ok installed"*) ;;
        *) printf '%s ' "$name" ;;
        esac
    done
}

# packages_step LABEL COMMAND...: runs an apt command, and shows only its errors. The demo also shows its progress.
packages_step() {
    shift
    "$@" </dev/null >/dev/null
}

# packages_need NAME...: installs the missing packages with apt. On failure, lists them and returns 2.
packages_need() {
    local missing as_root=''
    if ! command -v dpkg-query >/dev/null 2>&1 || ! command -v apt-get >/dev/null 2>&1; then
        printf 'apt was not found. Install the equivalents of these Debian 12 packages:\n%s\n' "$(printf ' %s' $*)" >&2
        return 2
    fi
    missing=$(packages_missing "$@")
    [ -n "$missing" ] || return 0
    printf 'Will install with apt: %s\n' "$missing"
    if [ "$(id -u)" -ne 0 ]; then
        if [ -t 0 ]; then as_root='sudo'; else as_root='sudo -n'; fi
        if ! $as_root true 2>/dev/null; then
            printf 'Installing packages requires root. Run as root:\n  apt-get install %s\n' "$missing" >&2
            return 2
        fi
    fi
    # Wait for the dpkg lock, which an unattended upgrade may hold.
    local apt="$as_root env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 -o APT::Status-Fd=1 -qq"
    if ! packages_step 'Updating the package lists' $apt update ||
        ! packages_step 'Installing packages' $apt -y --no-install-recommends install $missing; then
        printf 'apt could not install: %s\n' "$missing" >&2
        return 2
    fi
}

# packages_for_arm64 NAME...: prints the packages of a cross build, in which libraries are for arm64 and tools for the host.
packages_for_arm64() {
    local name
    for name in "$@"; do
        case $name in
        gcc) echo clang-22 gcc-aarch64-linux-gnu qemu-user ;;
        pkg-config) echo pkgconf:arm64 ;;
        lib*-dev | zlib1g-dev) echo "$name:arm64" ;;
        *) echo "$name" ;;
        esac
    done
}

# packages_unpack_kerberos: unpacks the KDC and its tools for tests/support/kdc_fixture.py. They are not installed,
# because that would enable two services and write /etc/krb5.conf. On failure, returns 2.
packages_unpack_kerberos() {
    local version dir work package status=0
    version=$(dpkg-query -W -f '${Version}' libkrb5-dev 2>/dev/null) || return 0
    dir=${XDG_CACHE_HOME:-$HOME/.cache}/barnabas-kerberos
    [ "$(cat "$dir/version" 2>/dev/null)" != "$version" ] || return 0
    mkdir -p "${dir%/*}" && work=$(mktemp -d "$dir.XXXXXX") || return 2
    (cd "$work" && apt-get -qq -o APT::Sandbox::User=root download krb5-kdc krb5-admin-server krb5-user) || status=2
    for package in "$work"/*.deb; do
        dpkg-deb -x "$package" "$work/files" || status=2
    done
    if [ "$status" -eq 0 ]; then
        echo "$version" >"$work/files/version" && rm -rf "$dir" && mv "$work/files" "$dir" || status=2
    fi
    rm -rf "$work"
    [ "$status" -eq 0 ] || echo 'Could not download krb5-kdc, krb5-admin-server and krb5-user. Run: apt-get update' >&2
    return "$status"
}
