pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)
find_library(INIH_LIBRARY inih REQUIRED)

module(base LINKS PkgConfig::ISAL PkgConfig::SODIUM ${INIH_LIBRARY})
# The release is not a global definition, so that a new version number does not recompile every file.
set_source_files_properties(version.c PROPERTIES COMPILE_DEFINITIONS BARNABAS_RELEASE="${PROJECT_VERSION}")
