feature(USES feature_restart feature_security credentials LINKS PkgConfig::OPENSSL)
