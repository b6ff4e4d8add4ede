# shellcheck shell=bash
# The virtual environment in which the Python tests run. Sourced by the test scripts, in the root of the sources.
# shellcheck source=conf/toolchain.sh
. conf/toolchain.sh

# create_python_environment REQUIREMENTS_FILE FOLDER
create_python_environment() {
    echo "Installing the Python packages of $1 in $2" >&2
    python3 -m venv "$2" && "$2/bin/pip" install --quiet --disable-pip-version-check -r "$1"
}

# use_python_environment [REQUIREMENTS_FILE]: puts the toolchain and an environment with these packages first on PATH.
# On failure, returns 2. The environment is named after its interpreter and its packages, so checkouts share it, and it
# never changes under a running test.
use_python_environment() {
    local requirements=${1:-tests/requirements.txt} name
    toolchain_need || return
    name=$({ python3 -c 'import os, sys; print(os.path.realpath(sys.base_prefix), sys.version)' && cat "$requirements"; } | sha256sum) ||
        return 2
    local environment=${XDG_CACHE_HOME:-$HOME/.cache}/barnabas-python/${name:0:16}
    if ! toolchain_fill_once "$environment" create_python_environment "$requirements"; then
        echo "Could not install the Python packages of $requirements. Check that pip can reach its package index." >&2
        return 2
    fi
    export PATH=$environment/bin:$PATH
}
