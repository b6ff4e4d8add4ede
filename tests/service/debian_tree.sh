# Functions that make minimal Debian trees with debootstrap and run commands in them. Sourced, from the top of the
# repository, by the tests in this folder.
#
#   BARNABAS_SERVICE_CACHE   where the trees are cached as tar files (~/.cache/barnabas-service)
#   DEBIAN_MIRROR            the mirror (the one in the host's apt sources, or else debootstrap's default); the
#                            security updates come from the same address with "-security" appended
#   KEEP_TREE                a directory for the unpacked tree; it is kept, and a later run continues in it
. conf/debian_packages.sh

CACHE=${BARNABAS_SERVICE_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/barnabas-service}

skip() {
    printf 'SKIP: %s\n' "$*"
    exit 77
}

fail() {
    printf '%s: %s\n' "${0##*/}" "$*"
    exit 1
}

# begin_test PACKAGE...: skips the test unless it can use namespaces, installs the packages, and sets WORK to a
# directory that is deleted at exit. It is not in /tmp, which is often in memory or mounted without devices.
begin_test() {
    [ "$(id -u)" -eq 0 ] || skip 'debootstrap needs root'
    unshare --mount --pid --net --ipc --uts --fork true 2>/dev/null || skip 'cannot create namespaces on this machine'
    packages_need debootstrap debian-archive-keyring "$@" || skip 'the packages above are missing'
    WORK=$(mktemp -d "${TMPDIR:-/var/tmp}/barnabas-tree.XXXXXX") || exit 1
    trap 'rm -rf --one-file-system "$WORK"' EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM
}

# make_archive SUITE [PACKAGE...]: sets ARCHIVE to a cached tar file of a minimal Debian with these packages.
make_archive() {
    local suite=$1 IFS=, mirror
    shift
    ARCHIVE=$CACHE/tree-$suite-$(printf '%s' "$*" | cksum | cut -d ' ' -f 1).tar
    [ ! -f "$ARCHIVE" ] || return 0
    mirror=${DEBIAN_MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' | head -n 1)}
    printf 'Making a Debian %s tree (once; kept as %s)\n' "$suite" "$ARCHIVE"
    if ! debootstrap --variant=minbase ${1:+"--include=$*"} "$suite" "$WORK/base" ${mirror:+"$mirror"} >"$WORK/debootstrap.log" 2>&1; then
        tail -n 3 "$WORK/debootstrap.log"
        skip "debootstrap could not create a Debian $suite tree"
    fi
    rm -rf "$WORK/base/var/cache/apt/archives/"*.deb "$WORK/base/var/lib/apt/lists/"* "$WORK/base/usr/share/doc"
    mkdir -p "$CACHE" && tar --numeric-owner -C "$WORK/base" -cf "$ARCHIVE.$$" . && mv "$ARCHIVE.$$" "$ARCHIVE" || exit 1
    rm -rf "$WORK/base"
}

# as_root SCRIPT: runs a bash script in TREE with a clean environment. The tree shares only the host's network and devices.
# Its root is set with pivot_root, because a process in a chroot cannot create user namespaces.
as_root() {
    unshare --mount --pid --ipc --fork --kill-child env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root bash -ec '
        mount --bind "$1" "$1"
        cd "$1"
        mount -t proc proc proc
        mount --rbind /sys sys
        mount --rbind /dev dev
        mount -t tmpfs tmpfs dev/shm
        pivot_root . mnt
        umount --lazy /mnt
        cd /
        bash -ec "$2"
        exit' - "$TREE" "$1" </dev/null
}

# as_user SCRIPT: runs a bash script in TREE as an ordinary user, in that user's copy of the source files.
as_user() {
    as_root "runuser --login tester --command $(printf %q "set -e; cd barnabas; $1")"
}

# add_downloads FOLDER SUITE: lets a tree download what the host can. It gets Debian's security updates, which have clang 22,
# and the certificate authorities that were added to the host, which a proxy may need. pip has its own list otherwise.
add_downloads() {
    sed "s|/* $2 main|-security $2-security main|" "$1/etc/apt/sources.list" >"$1/etc/apt/sources.list.d/security.list" &&
        mkdir -p "$1/usr/local/share" && cp -RL /usr/local/share/ca-certificates "$1/usr/local/share" &&
        printf '[global]\ncert = /etc/ssl/certs/ca-certificates.crt\n' >"$1/etc/pip.conf"
}

# make_workstation SUITE: sets TREE to a fresh Debian with an ordinary user, who has sudo, micromamba and a copy of the source files.
make_workstation() {
    hash micromamba || skip 'micromamba is missing'
    TREE=${KEEP_TREE:-$WORK/tree}
    if [ ! -d "$TREE/home/tester" ]; then
        make_archive "$1"
        mkdir -p "$TREE" && tar --numeric-owner -C "$TREE" -xf "$ARCHIVE" && cp /etc/hosts /etc/hostname /etc/resolv.conf "$TREE/etc" || exit 1
        add_downloads "$TREE" "$1" && install "$(command -v micromamba)" "$TREE/usr/local/bin" || exit 1
        # The tree is disposable, so dpkg need not sync its files.
        echo force-unsafe-io >"$TREE/etc/dpkg/dpkg.cfg.d/no-sync"
        as_root 'apt-get -qq update
            DEBIAN_FRONTEND=noninteractive apt-get -qq -y install sudo ca-certificates >/dev/null
            echo "tester ALL=(ALL) NOPASSWD: ALL" >/etc/sudoers.d/tester
            useradd --create-home --shell /bin/bash tester
            mkdir /home/tester/barnabas' || fail "cannot add a user to the Debian $1 tree"
    fi
    find "$TREE/home/tester/barnabas" -mindepth 1 -maxdepth 1 ! -name build -exec rm -rf {} +
    git ls-files -z --cached --others --exclude-standard | tar --null --files-from - --ignore-failed-read -cf - |
        tar -C "$TREE/home/tester/barnabas" -xf - && as_root 'chown -R tester: /home/tester' || fail 'cannot copy the source files'
}
