# shellcheck shell=bash
# The virtual environment in which the Python tests run. Sourced by the test scripts, in the root of the sources.

# use_python_environment [REQUIREMENTS_FILE]: puts an environment with these packages first on PATH. On failure, returns 2.
# It is named after its interpreter and its packages, so checkouts share it, and it never changes under a running test.
use_python_environment() {
    local requirements=${1:-tests/requirements.txt} cache=${XDG_CACHE_HOME:-$HOME/.cache}/barnabas-python name
    name=$({ python3 -c 'import sys; print(sys.base_prefix, sys.version)' && cat "$requirements"; } | sha256sum) || return 2
    local environment=$cache/${name:0:16}
    mkdir -p "$cache" || return 2
    if ! (
        flock 9 || exit
        [ ! -e "$environment/complete" ] || exit 0
        echo "Installing the Python packages of $requirements in $environment" >&2
        python3 -m venv --clear "$environment" &&
            "$environment/bin/pip" install --quiet --disable-pip-version-check -r "$requirements" && touch "$environment/complete"
    ) 9>"$environment.lock"; then
        echo "Could not install the Python packages of $requirements. Check that pip can reach its package index." >&2
        return 2
    fi
    export PATH=$environment/bin:$PATH
}
