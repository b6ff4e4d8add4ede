module(sasl USES base LINKS PkgConfig::OPENSSL)
