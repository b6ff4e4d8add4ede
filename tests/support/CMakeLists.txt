program(mock_cluster SOURCES mock_cluster.c USES console_mock base LINKS PkgConfig::LIBUV)
program(tls_files SOURCES tls_files.c certs.c USES base LINKS PkgConfig::CMOCKA PkgConfig::OPENSSL)
add_library(metadata_inspect STATIC metadata_inspect.c)
target_link_libraries(metadata_inspect PUBLIC metadata)
