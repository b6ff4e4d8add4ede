pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)
find_library(INIH_LIBRARY inih REQUIRED)

module(base LINKS PkgConfig::ISAL PkgConfig::SODIUM ${INIH_LIBRARY})
