module(security USES metadata config memory env acl kerberos sasl regex wire base LINKS Headers::JOSE PkgConfig::JANSSON PkgConfig::OPENSSL)
