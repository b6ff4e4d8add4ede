module(sasl USES libraries jvm base LINKS PkgConfig::OPENSSL)
