module(sasl USES jvm base LINKS PkgConfig::OPENSSL)
