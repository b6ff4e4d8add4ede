pkg_check_modules(NCURSESW REQUIRED IMPORTED_TARGET GLOBAL ncursesw)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET GLOBAL jansson)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)

# Each module depends only on those listed before it.
module(console_model FOLDERS model USES base)
module(console_recording FOLDERS model/recording USES console_model LINKS PkgConfig::ZSTD PkgConfig::OPENSSL)
module(console_mock FOLDERS mock USES console_model net wire LINKS PkgConfig::LIBUV PkgConfig::JANSSON)
module(console_term FOLDERS term USES console_model LINKS PkgConfig::NCURSESW)
module(console_config FOLDERS cluster/config USES sasl_client client net_layers net)
module(console_responses FOLDERS cluster/responses USES console_model wire)
module(console_cluster FOLDERS cluster USES console_config console_responses LINKS PkgConfig::LIBUV)
module(console_actions FOLDERS actions USES console_model wire LINKS PkgConfig::JANSSON)
module(console_requests FOLDERS actions/requests USES console_actions console_cluster)
module(console_views FOLDERS ui/views USES console_cluster console_term)
module(console_ui FOLDERS ui USES console_actions console_views)
module(console_app FOLDERS app USES console_ui console_requests console_recording console_mock
  LINKS PkgConfig::LIBUV PkgConfig::JANSSON)

program(barnabas SOURCES main.c USES console_app LINKS PkgConfig::LIBUV PkgConfig::JANSSON)
install(TARGETS barnabas RUNTIME DESTINATION bin)
