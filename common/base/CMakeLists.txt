pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
find_library(INIH_LIBRARY inih REQUIRED)

module(base LINKS PkgConfig::ISAL ${INIH_LIBRARY})
