pkg_check_modules(KRB5 REQUIRED IMPORTED_TARGET krb5-gssapi>=1.18 krb5)

module(kerberos USES sasl base LINKS PkgConfig::KRB5)
