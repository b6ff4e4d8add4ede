#!/usr/bin/env bash
# Runs the recipes that testcontainers.sh has prepared in PROJECTS. The arguments are their names.
set -u
. tests/service/podman_service.sh
export ROUND_TRIP=$PWD/tests/service/testcontainers/round_trip.sh
# Ryuk, which removes abandoned containers, would have to come from a registry.
export TESTCONTAINERS_RYUK_DISABLED=true
# If the test itself runs in a container, the modules would look for the published ports on a gateway.
export TESTCONTAINERS_HOST_OVERRIDE=localhost TESTCONTAINERS_CONNECTION_MODE=docker_host

check_java() { timeout 600 java -XX:TieredStopAtLevel=1 -cp 'jars/*' Recipe.java; }
check_python() { PYTHONPATH=packages timeout 600 python3 recipe.py; }
check_go() { timeout 600 ./recipe; }
check_js() { podman tag "$IMAGE" "$IMAGE:0.12" && timeout 600 node recipe.mjs; }
check_rust() { timeout 600 target/debug/recipe; }

check_compose() {
    podman tag "$IMAGE" docker.io/library/my-tests || return 1
    timeout 600 $COMPOSE run --rm -T tests sh -c 'barnabas -b "$BOOTSTRAP_SERVERS" topic create orders 1 1' &
    # Podman needs systemd to schedule the health checks, so the test runs them.
    await podman healthcheck run compose-kafka-1
    wait $! && $COMPOSE down --volumes
}

start_podman
for recipe in "$@"; do
    (cd "$PROJECTS/$recipe" && "check_$recipe") >"$WORK/recipe.log" 2>&1 || fail "the recipe $recipe failed: $(tail -n 100 "$WORK/recipe.log")"
    echo "$recipe: passed (after $SECONDS s)"
done
