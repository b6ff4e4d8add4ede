pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET GLOBAL jansson)
module(quorum USES log metrics env wire base
  LINKS PkgConfig::JANSSON)
