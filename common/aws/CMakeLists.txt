pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET GLOBAL jansson)

module(aws USES jvm base LINKS PkgConfig::EXPAT PkgConfig::JANSSON PkgConfig::OPENSSL)
