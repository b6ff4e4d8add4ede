pkg_check_modules(PCRE2 REQUIRED IMPORTED_TARGET libpcre2-8)
pkg_check_modules(JOSE REQUIRED IMPORTED_TARGET GLOBAL jose jansson)

module(security USES metadata config memory env acl sasl wire base LINKS PkgConfig::JOSE PkgConfig::OPENSSL PkgConfig::PCRE2)
