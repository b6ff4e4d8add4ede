#!/usr/bin/env bash
# The steps of a release for this machine's architecture, which .github/workflows/release.yml runs. They write to build/packages.
#
#   conf/release.sh notes TAG    checks that the tag is vVERSION of these sources, and prints its section of the changelog
#   conf/release.sh packages     builds the tarball, the RPM and the Debian packages, and runs the quick tests (Debian 12 with micromamba)
#   conf/release.sh test         then tests the tarball and the RPM in other root directories (needs root and micromamba)
#   conf/release.sh image        builds the image, runs its compose file, and saves it for `docker load` (needs Docker)
#   conf/release.sh checksums    writes SHA256SUMS
#   conf/release.sh sign         signs it as the running workflow, and verifies the signature as a user would (needs cosign 3)
set -euo pipefail
cd "$(dirname "$0")/.."
version=$(sed -n 's/^project(barnabas VERSION \([0-9.]*\) .*/\1/p' CMakeLists.txt)

fail() {
    echo "conf/release.sh: $*" >&2
    exit 2
}

case ${1:-} in
notes)
    [ "${2:-}" = "v$version" ] || fail "the tag is '${2:-}', but CMakeLists.txt has $version: correct one of them"
    notes=$(awk -v version="$version" '/^## / { is_wanted = $2 == version; next } is_wanted' CHANGELOG.md)
    [ -n "$notes" ] || fail "CHANGELOG.md does not describe $version: add a section for it"
    echo "$notes"
    ;;
packages)
    conf/build_packages.sh --portable
    conf/build_packages.sh
    tests/run.sh
    ;;
test)
    . conf/debian_packages.sh
    . tests/python_environment.sh
    packages_need kcat tmux rpm iproute2 openssl
    use_python_environment
    python3 -B -m pytest --verbose -m long tests/service/test_portable{,_service,_sbom}.py
    [ "$(uname -m)" != aarch64 ] || python3 -B -m pytest -m long tests/service/test_portable_arm64.py
    ;;
image)
    export COMPOSE_FILE=conf/container/compose.yaml COMPOSE_PROJECT_NAME=barnabas-release
    docker build -f conf/container/Containerfile --build-arg "COMMIT=$(git rev-parse HEAD)" -t barnabas -t "barnabas:$version" .
    trap 'docker compose down --volumes' EXIT
    docker compose up --no-build --wait --wait-timeout 120
    docker compose exec -T node-1 barnabas cluster check --wait --timeout 60
    mkdir -p build/packages
    docker save barnabas:latest "barnabas:$version" | gzip >"build/packages/image-barnabas-$version-$(uname -m).tar.gz"
    ;;
checksums) cd build/packages && sha256sum -- *barnabas* >SHA256SUMS ;;
sign)
    [ -n "${GITHUB_WORKFLOW_REF:-}" ] || fail "only the hosted workflow has an identity to sign with: push a tag"
    cd build/packages
    cosign sign-blob SHA256SUMS --bundle SHA256SUMS.sigstore.json --yes
    cosign verify-blob SHA256SUMS --bundle SHA256SUMS.sigstore.json --certificate-oidc-issuer https://token.actions.githubusercontent.com \
        --certificate-identity "https://github.com/$GITHUB_WORKFLOW_REF"
    ;;
*) fail "name a step: notes, packages, test, image, checksums or sign" ;;
esac
