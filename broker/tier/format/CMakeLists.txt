pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET GLOBAL jansson)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)

module(tier_format USES log_format config env wire base LINKS PkgConfig::JANSSON PkgConfig::OPENSSL PkgConfig::ZSTD)
