pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat)
pkg_check_modules(AWS_JANSSON REQUIRED IMPORTED_TARGET jansson)

module(aws USES jvm base LINKS PkgConfig::EXPAT PkgConfig::AWS_JANSSON PkgConfig::OPENSSL)
