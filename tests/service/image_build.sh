# Functions that build the container image without a registry. Sourced, from the top of the repository, by the tests of the image.
. tests/service/debian_tree.sh

find_compose() {
    COMPOSE='docker compose'
    ! $COMPOSE version >/dev/null 2>&1 || return 0
    COMPOSE=$CACHE/compose/bin/docker-compose
    [ -x "$COMPOSE" ] || micromamba create -q -y -p "$CACHE/compose" -c conda-forge --override-channels docker-compose >/dev/null ||
        fail 'micromamba could not install Docker Compose'
}

# Keeps the images, containers and networks apart from those of the host.
configure_podman() {
    export CONTAINERS_STORAGE_CONF=$WORK/storage.conf CONTAINERS_CONF=$WORK/containers.conf
    cat >"$CONTAINERS_STORAGE_CONF" <<CONF
[storage]
driver = "overlay"
graphroot = "${KEEP_TREE:-$WORK/storage}"
runroot = "${KEEP_TREE:-$WORK/storage}/run"
CONF
    cat >"$CONTAINERS_CONF" <<CONF
[containers]
cgroups = "disabled"
default_ulimits = []
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "crun"
[network]
network_backend = "netavark"
network_config_dir = "$WORK/networks"
CONF
}

# make_base NAME [COMMAND...]: makes the image localhost/NAME of a minimal Debian 12, unless it exists. The command gets the
# image's root directory as its last argument.
make_base() {
    local base
    ! buildah inspect --type image "localhost/$1" >/dev/null 2>&1 || return 0
    make_archive bookworm
    base=$(buildah from scratch) && buildah add --quiet "$base" "$ARCHIVE" / >/dev/null || return 1
    [ $# -eq 1 ] || "${@:2}" "$(buildah mount "$base")" || return 1
    buildah config --env PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/python/bin "$base" &&
        buildah commit --quiet --rm "$base" "localhost/$1" >/dev/null
}

# add_python ROOT: turns a Debian tree into a stand-in for Python's image.
add_python() {
    add_downloads "$1" bookworm && install -D -m 644 -t "$1/etc/ssl/certs" /etc/ssl/certs/ca-certificates.crt &&
        micromamba create -q -y -p "$1/opt/python" --relocate-prefix /opt/python -c conda-forge --override-channels python=3.15 pip
}

build_image() {
    make_base base && make_base python add_python || return 1
    # The OCI format has no health checks.
    buildah build --format docker --layers --isolation chroot --pull-never --build-arg BASE=localhost/base \
        --build-arg BUILD_BASE=localhost/python --file conf/container/Containerfile --tag docker.io/library/barnabas "$@" .
}

# prepare_image [BUILDAH_OPTION...]: begins the test, builds the image, and exports WORK, CACHE and COMPOSE.
prepare_image() {
    begin_test buildah podman crun netavark aardvark-dns iptables iproute2 kcat openssl
    hash micromamba || skip 'micromamba is missing'
    find_compose
    configure_podman
    # In their own namespaces, the build and the checks leave no mounts, processes or network devices behind.
    export WORK CACHE COMPOSE
    export -f build_image make_base add_python add_downloads make_archive skip
    unshare --mount --pid --fork --kill-child --mount-proc bash -c 'build_image "$@"' - "$@" || fail 'the image could not be built'
}

# prepare_image_from BUILD STAGE: like prepare_image, with the programs of a build directory. They are copied to the directory
# STAGE, which replaces the stage of the Containerfile that compiles them.
prepare_image_from() {
    install -D -t "$2/image/usr/bin" "$1/broker/barnabasd" "$1/console/barnabas" &&
        install -D -m 644 -t "$2/image/usr/share/doc/barnabasd" "$1"/optional-libraries-*.txt &&
        install -d "$2/image/var/lib/dpkg/status.d" &&
        conf/portable/sbom.py embedded "$1" >"$2/image/var/lib/dpkg/status.d/barnabas" || exit 1
    prepare_image --build-context "build=$2"
}

# save_image FILE: writes the image in the format of `docker save`.
save_image() {
    unshare --mount buildah push --quiet docker.io/library/barnabas "docker-archive:$1:localhost/barnabas:test"
}

# run_checks [UNSHARE_OPTION...] SCRIPT [ARGUMENT...]: runs a script in new namespaces.
run_checks() {
    unshare --mount --pid --net --fork --kill-child --mount-proc "$@"
}
