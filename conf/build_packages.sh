#!/usr/bin/env bash
# Builds the Debian packages of the broker and the console, and of their debug symbols, into build/packages, replacing any older ones.
# Missing build dependencies are installed with apt, and missing tools with micromamba; see conf/toolchain.sh.
#
#   conf/build_packages.sh [--portable [--arm64]] [--build-dir DIR] [CMAKE_OPTION...]
#
#   --portable       builds the tarball and the RPM for any Linux instead, with their bill of materials.
#                    GZIP_LEVEL sets their compression (9).
#   --arm64          cross-builds them, after `dpkg --add-architecture arm64`. Use a container, because apt may replace native packages.
#   --build-dir DIR  packages a build that you have configured, instead of the preset `release`.
#
# The Debian packages' maintainer is taken from DEBFULLNAME and DEBEMAIL, or else from Git's identity or your account.
set -eu
is_portable=false is_cross=false build= options=()
while [ $# -gt 0 ]; do
    case $1 in
    -h | --help) exec sed -n '2,/^set/s/^# \?//p' "$0" ;;
    --portable) is_portable=true ;;
    --arm64) is_portable=true is_cross=true ;;
    --build-dir) shift && build=$(realpath -e "${1:?--build-dir needs a directory}") ;;
    *) options+=("$1") ;;
    esac
    shift
done
cd "$(dirname "$0")/.."
. conf/debian_packages.sh
. conf/toolchain.sh
packages="$PACKAGES_BUILD $PACKAGES_DEB"
! $is_portable || packages="$PACKAGES_BUILD $PACKAGES_PORTABLE"
! $is_cross || packages=$(packages_for_arm64 $packages)
toolchain_need && packages_need $packages || exit 2

umask 022
if [ -z "$build" ]; then
    build=build/release options+=(--preset release)
    ! $is_cross || build=build/release-arm64 options+=(--toolchain "$PWD/conf/portable/arm64.cmake")
fi
cmake -S . -B "$build" --log-level=WARNING "${options[@]}"
cmake --build "$build" --target installed_files

# The commit time is part of the version, so that a package of a later commit is an upgrade.
version=$(sed -n 's/^CMAKE_PROJECT_VERSION:STATIC=//p' "$build/CMakeCache.txt")
commit_time=$(stat -c %Y CMakeLists.txt) # `git archive` gives each file the time of the commit.
if [ -e .git ] && commit=$(git rev-parse HEAD); then
    commit_time=$(git log -1 --no-show-signature --format=%ct)
    version+=+git$(date -u -d "@$commit_time" +%Y%m%d%H%M%S).${commit:0:8}
fi
! $is_portable || SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$commit_time} exec conf/portable/package.py "$build" "$version" build/packages
rm -f build/packages/*deb
maintainer=$(conf/debian/maintainer.sh)
cpack --config "$build/CPackConfig.cmake" -D "CPACK_PACKAGE_CONTACT=$maintainer" -R "$version" -B "$PWD/build/packages"
rm -r build/packages/_CPack_Packages
echo "To install the packages, run: sudo apt install $PWD/build/packages/*deb"
