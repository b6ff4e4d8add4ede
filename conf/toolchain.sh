# shellcheck shell=bash
# Finds the compiler, CMake and Python that Barnabas needs, or installs them from conda-forge, because Debian 12 and 13 have
# only older ones. Sourced by the scripts that build. See "Tools" in common/docs/building.md.
TOOLCHAIN_CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/barnabas-toolchain
# NAME=VERSION: the oldest supported release of each tool, which is also the one that is installed.
TOOLCHAIN=(gcc=16 cmake=4.4 python=3.15)

# toolchain_fill_once FOLDER COMMAND...: unless it has succeeded before, runs the command with the empty folder as its
# last argument. A second process waits for the first.
toolchain_fill_once() {
    local folder=$1
    shift
    [ ! -e "$folder/complete" ] || return 0
    mkdir -p "${folder%/*}" && (
        flock 9 || exit
        [ ! -e "$folder/complete" ] || exit 0
        rm -rf "$folder" && mkdir "$folder" && "$@" "$folder" && touch "$folder/complete"
    ) 9>"$folder.lock"
}

# toolchain_has NAME=VERSION: is true if the tool on PATH is that new. clang 22 can take the place of GCC.
toolchain_has() {
    local version=${1#*=} found
    case ${1%=*} in
    gcc)
        printf '#if __GNUC__ < %s && __clang_major__ < 22\n#error\n#endif\n' "$version" | ${CC:-cc} -E - &>/dev/null
        return
        ;;
    cmake) found=$(cmake --version 2>/dev/null) ;;
    python) found=$(python3 --version 2>/dev/null) ;;
    esac
    [[ $found =~ [0-9]+\.[0-9]+ ]] && printf '%s\n' "$version" "${BASH_REMATCH[0]}" | sort --check=quiet --version-sort
}

# toolchain_install_gcc VERSION FOLDER
# conda's GCC is meant to build for conda's libraries. Its dependencies, which include another glibc, are left out, and a
# wrapper points it to the system's. Only programs with a sanitizer load libraries from the folder.
toolchain_install_gcc() {
    local prefix=$2/prefix machine platform name
    machine=$(uname -m)
    platform=linux-${machine#x86_}
    micromamba create -q -y -p "$prefix" -c conda-forge --override-channels --no-deps {binutils,ld}"_impl_$platform" \
        {"gcc_impl_$platform","libgcc-devel_$platform",libgcc,libstdcxx,libsanitizer}"=$1" || return
    # This file would add the folder to the run path of every program.
    rm -f "$prefix"/lib/gcc/*/*/specs
    cat >"$2/bin/gcc" <<WRAPPER
#!/usr/bin/env bash
prefix=${prefix@Q}
[[ \$* != *-fsanitize=* ]] || set -- "\$@" "-Wl,-rpath,\$prefix/lib"
exec "\$prefix/bin/$machine-conda-linux-gnu-gcc" --sysroot=/ -B/usr/lib/$machine-linux-gnu -B/usr/lib64 \\
    -idirafter /usr/include/$machine-linux-gnu "-ffile-prefix-map=\$prefix=gcc" "\$@"
WRAPPER
    chmod +x "$2/bin/gcc" && ln -s gcc "$2/bin/cc" || return
    for name in gcc-ar gcc-ranlib gcov; do
        ln -s "$prefix/bin/$machine-conda-linux-gnu-$name" "$2/bin/$name" || return
    done
}

# toolchain_install NAME=VERSION FOLDER: FOLDER/bin gets only the tool's own commands, so that those of its dependencies,
# such as openssl, do not hide the system's.
toolchain_install() {
    local commands=(cmake cpack ctest)
    echo "Installing ${1/=/ } from conda-forge in $2" >&2
    mkdir "$2/bin" || return
    case ${1%=*} in
    gcc)
        toolchain_install_gcc "${1#*=}" "$2"
        return
        ;;
    python) commands=(python3) ;;
    esac
    micromamba create -q -y -p "$2/prefix" -c conda-forge --override-channels "$1" &&
        ln -s "${commands[@]/#/$2/prefix/bin/}" "$2/bin"
}

# toolchain_need: puts the tools on PATH, and installs the missing ones if micromamba is there. On failure, says how to get
# them and returns 2.
toolchain_need() {
    local tool folder missing=
    for tool in "${TOOLCHAIN[@]}"; do
        ! toolchain_has "$tool" || continue
        folder=$TOOLCHAIN_CACHE/${tool/=/-}
        if command -v micromamba >/dev/null && ! toolchain_fill_once "$folder" toolchain_install "$tool"; then
            echo "micromamba could not install ${tool/=/ }. Its output is above." >&2
            return 2
        fi
        [ ! -e "$folder/complete" ] || export PATH=$folder/bin:$PATH
        toolchain_has "$tool" || missing+=", ${tool/=/ }"
    done
    [ -n "$missing" ] || return 0
    cat >&2 <<MESSAGE
Barnabas needs these tools, which are missing or too old: ${missing#, }.
Put micromamba on PATH and run this command again, which then installs them in $TOOLCHAIN_CACHE without root.
Or install them yourself, as the commands cc, cmake and python3.${CC:+ CC is set to $CC, which takes the place of cc.}
See "Tools" in common/docs/building.md.
MESSAGE
    return 2
}
