unit_tests(net_tests SOURCES fixture.c ../../support/certs.c USES net_layers net base LINKS PkgConfig::LIBUV PkgConfig::OPENSSL)
