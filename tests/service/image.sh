#!/usr/bin/env bash
# Builds conf/container/Containerfile with buildah, on a base made by debootstrap, and runs image_checks.sh on the image.
#
#   tests/service/image.sh [BUILDAH_OPTION...]
#
# The test needs root and micromamba, and is skipped (exit code 77) without them.
# It uses no Docker engine and no registry. debian_tree.sh lists its environment variables.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/service/image_build.sh

prepare_image "$@"
run_checks tests/service/kafka_scripts_checks.sh || exit 1
run_checks tests/service/image_checks.sh
