#!/usr/bin/env bash
# Runs the Helm chart on three kubelets, as common/docs/kubernetes.md describes.
#
#   tests/service/kubernetes.sh BUILD [COMMAND...]
#
# The image gets the two programs from the build directory BUILD. COMMAND, such as bash, replaces the checks.
# The test needs root and micromamba, and is skipped (exit code 77) without them. It uses no registry.
set -u
BUILD=$(realpath -e "${1:?usage: kubernetes.sh BUILD [COMMAND...]}") || exit 2
shift
[ $# -gt 0 ] || set -- python3 -B -u -m tests.service.kubernetes.checks
cd "$(dirname "$0")/../.." || exit 1
. tests/service/image_build.sh
. tests/python_environment.sh
use_python_environment || exit 2

# containerd is only unpacked, because its package would start a service.
install_programs() {
    hash micromamba || skip 'micromamba is missing'
    local folders package
    folders=$(python3 -B -m tests.service.kubernetes.programs) || return 1
    (cd "$WORK" && apt-get -qq -o APT::Sandbox::User=root download containerd runc containernetworking-plugins) || return 1
    for package in "$WORK"/*.deb; do
        dpkg-deb -x "$package" "$WORK/programs" || return 1
    done
    PATH=$BUILD/console:$WORK/programs/usr/bin:$WORK/programs/usr/sbin:$folders:$PATH
}

# The sandbox of a pod needs an image whose process only waits.
export_images() {
    local pause
    printf '#include <unistd.h>\nint main(void) { return pause(); }\n' | gcc -static -x c -o "$WORK/pause" - &&
        pause=$(buildah from scratch) && buildah copy --quiet "$pause" "$WORK/pause" /pause &&
        buildah config --entrypoint '["/pause"]' "$pause" &&
        buildah commit --quiet --rm "$pause" "docker-archive:$WORK/pause.tar:localhost/pause:test" &&
        buildah push --quiet docker.io/library/barnabas "docker-archive:$WORK/barnabas.tar:localhost/barnabas:test"
}

# Creates a cgroup below the current one in each hierarchy, so that the limits of the caller still apply.
create_cgroups() {
    local controllers path root
    while IFS=: read -r _ controllers path; do
        if [ -n "$controllers" ]; then
            root=$(findmnt -nf -o TARGET -t cgroup -O "$controllers")
        else
            root=$(findmnt -nf -o TARGET -t cgroup2)
        fi
        [ -n "$root" ] || continue
        mkdir "$root$path/${WORK##*/}" && CGROUPS+=("$root$path/${WORK##*/}") || return 1
        [ "$controllers" != cpuset ] || cp "$root$path"/cpuset.{cpus,mems} "${CGROUPS[-1]}" || return 1
    done </proc/self/cgroup
}

clean_up() {
    [ "${#CGROUPS[@]}" -eq 0 ] || find "${CGROUPS[@]}" -depth -type d -delete
    rm -rf --one-file-system "$WORK"
}

prepare_image_from "$BUILD" "$BUILD/image-stage"
CGROUPS=()
trap clean_up EXIT
install_programs || fail 'cannot install Kubernetes'
export -f export_images
unshare --mount bash -c export_images >/dev/null || fail 'cannot export the images'
create_cgroups || skip 'cannot create cgroups on this machine'
# Only process 1 enters the cgroups, because it may have to leave them empty.
CGROUP_LIST=${CGROUPS[*]} run_checks --uts --ipc bash -ec '
    for cgroup in $CGROUP_LIST; do echo 0 >"$cgroup/cgroup.procs"; done
    exec unshare --cgroup tests/service/kubernetes/cluster.sh "$@"' - "$@"
