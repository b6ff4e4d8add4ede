pkg_check_modules(JOSE REQUIRED IMPORTED_TARGET GLOBAL jose jansson)

module(security USES metadata config memory env acl kerberos sasl regex wire base LINKS PkgConfig::JOSE PkgConfig::OPENSSL)
