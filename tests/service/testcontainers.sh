#!/usr/bin/env bash
# Runs the recipes for Testcontainers and compose in common/docs/testing-applications.md against the image, on Podman.
#
#   tests/service/testcontainers.sh BUILD [java|python|go|js|rust|compose...]
#
# The image gets the two programs from the build directory BUILD, so they must run on Debian 12. Each folder of testcontainers/ is a
# project with pinned versions, in which the page's code block for that language replaces the line RECIPE.
# The test needs what image.sh needs, and Maven, pip, Go, Node.js and Cargo. It is skipped (exit code 77) without them.
set -u
BUILD=$(realpath -e "${1:?usage: testcontainers.sh BUILD [RECIPE...]}") || exit 2
shift
[ $# -gt 0 ] || set -- java python go js rust compose
cd "$(dirname "$0")/../.." || exit 1
. tests/service/image_build.sh
ROOT=$PWD
export PROJECTS=$CACHE/testcontainers

need() { hash "$@" || skip "install $*, or name only the other recipes"; }

# print_recipe LANGUAGE: fails if the page has no such code block.
print_recipe() {
    sed -n '/^## Testcontainers/,$p' "$ROOT/common/docs/testing-applications.md" | sed -n '/^```'"$1"'$/,/^```$/p' | grep -v '^```'
}

# copy_project LANGUAGE FILE: copies the project to the current directory, and inserts the recipe into FILE.
copy_project() {
    cp "$ROOT/tests/service/testcontainers/$1/"* . && print_recipe "$1" >recipe.txt && grep -q ' RECIPE$' "$2" &&
        sed -i '/ RECIPE$/r recipe.txt' "$2"
}

prepare_java() {
    need mvn java
    copy_project java Recipe.java && rm -rf jars && mvn -q -B dependency:copy-dependencies -DoutputDirectory=jars
}

prepare_python() {
    copy_project python recipe.py && rm -rf packages && python3 -m pip install --quiet --no-compile --target packages -r requirements.txt
}

prepare_go() {
    need go
    copy_project go recipe_test.go && go test -mod=mod -vet=off -c -o recipe
}

prepare_js() {
    need node npm
    copy_project js recipe.mjs && npm install --ignore-scripts --no-audit --no-fund
}

prepare_rust() {
    need cargo
    copy_project rust recipe.rs && cargo build --quiet --target-dir target
}

prepare_compose() { print_recipe yaml >compose.yaml; }

# The projects stay in the cache, because compiling their dependencies takes minutes.
mkdir -p "$PROJECTS" && exec 9>"$PROJECTS/lock" && flock 9 || exit 1
for recipe in "$@"; do
    mkdir -p "$PROJECTS/$recipe" && cd "$PROJECTS/$recipe" && "prepare_$recipe" || fail "cannot prepare the recipe $recipe"
done
cd "$ROOT" || exit 1

prepare_image_from "$BUILD" "$PROJECTS/stage"
run_checks tests/service/testcontainers_checks.sh "$@"
