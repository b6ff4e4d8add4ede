pkg_check_modules(LIBUV REQUIRED IMPORTED_TARGET GLOBAL libuv)

unit_test(test_net_stream SOURCES test_net_stream.c fixture.c USES net base LINKS PkgConfig::LIBUV)
unit_test(test_net_lifecycle SOURCES test_net_lifecycle.c fixture.c USES net base LINKS PkgConfig::LIBUV)
unit_test(test_net_timeouts SOURCES test_net_timeouts.c fixture.c USES net base LINKS PkgConfig::LIBUV)
unit_test(test_net_socks SOURCES test_net_socks.c ${PROJECT_SOURCE_DIR}/tests/support/certs.c fixture.c USES net_layers net base
  LINKS PkgConfig::LIBUV PkgConfig::OPENSSL)
unit_test(test_net_tls SOURCES test_net_tls.c ${PROJECT_SOURCE_DIR}/tests/support/certs.c fixture.c USES net_layers net base
  LINKS PkgConfig::LIBUV PkgConfig::OPENSSL)
