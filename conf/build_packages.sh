#!/usr/bin/env bash
# Builds the Debian packages of the broker and the console, and of their debug symbols, into build/packages, replacing any older ones.
# Missing build dependencies are installed with apt.
#
#   conf/build_packages.sh [CMAKE_OPTION...]
#
# The packages' maintainer is taken from DEBFULLNAME and DEBEMAIL, or else from Git's identity or your account.
set -eu
cd "$(dirname "$0")/.."
case ${1:-} in
-h | --help) exec sed -n '2,/^set/s/^# \?//p' conf/build_packages.sh ;;
esac
. conf/debian_packages.sh
packages_need $PACKAGES_BUILD $PACKAGES_DEB || exit 2

umask 022
cmake --preset release --log-level=WARNING "$@"
cmake --build --preset release --target installed_files

# The commit time is part of the version, so that apt treats a package of a later commit as an upgrade.
version=$(sed -n 's/^CMAKE_PROJECT_VERSION:STATIC=//p' build/release/CMakeCache.txt)
if [ -e .git ] && commit=$(TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M%S --format=%cd.%h); then
    version+=+git$commit
fi
rm -f build/packages/*deb
maintainer=$(conf/debian/maintainer.sh)
cpack --config build/release/CPackConfig.cmake -D "CPACK_PACKAGE_CONTACT=$maintainer" -R "$version" -B "$PWD/build/packages"
rm -r build/packages/_CPack_Packages
echo "To install the packages, run: sudo apt install $PWD/build/packages/*deb"
