# Functions for the scripts that run_checks of image_build.sh starts in new mount, process and network namespaces.
IMAGE=docker.io/library/barnabas
export DOCKER_HOST=unix:///run/podman.sock DISABLE_HC_SYSTEMD=true

fail() {
    local name
    for name in $(podman ps --all --format '{{.Names}}'); do
        podman logs --tail 20 "$name" 2>&1 | sed "s/^/$name: /"
        podman exec "$name" barnabas-healthcheck
    done
    printf 'image: %s\n' "$*"
    exit 1
}

# await COMMAND...: repeats the command until it succeeds, for up to two minutes.
await() {
    local deadline=$((SECONDS + 120))
    until "$@" >"$WORK/await.log" 2>&1; do
        [ "$SECONDS" -lt "$deadline" ] || fail "still failing after two minutes: $*: $(cat "$WORK/await.log")"
        sleep 1
    done
}

# Serves Docker's API at DOCKER_HOST, until the script ends.
start_podman() {
    mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /dev/shm && ip link set lo up || exit 1
    # crun refuses to run on a host that mixes both versions of cgroups, even though it creates none here.
    [ ! -d /sys/fs/cgroup/unified ] || mount --bind /sys/fs/cgroup/unified /sys/fs/cgroup || exit 1
    podman rm --all --force >/dev/null && podman volume rm --all >/dev/null || exit 1 # KEEP_TREE may hold some.
    podman system service --time 0 "$DOCKER_HOST" >"$WORK/podman.log" 2>&1 &
    await test -S /run/podman.sock
}
