pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat)
pkg_check_modules(S3_JANSSON REQUIRED IMPORTED_TARGET jansson)

module(s3 USES env jvm base LINKS PkgConfig::EXPAT PkgConfig::S3_JANSSON PkgConfig::OPENSSL Threads::Threads)
