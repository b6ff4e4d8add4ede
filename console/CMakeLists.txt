set(protobuf ${CMAKE_CURRENT_SOURCE_DIR}/records/protobuf)
set(builtin_imports ${CMAKE_CURRENT_BINARY_DIR}/builtin_imports.c)
add_custom_command(
  OUTPUT ${builtin_imports}
  COMMAND ${Python3_EXECUTABLE} ${protobuf}/generate_builtin_imports.py ${PROTOC} ${builtin_imports}
  DEPENDS ${protobuf}/generate_builtin_imports.py ${protobuf}/builtin_imports.txt
  COMMENT "Compiling the built-in Protobuf imports"
  VERBATIM)
file(GLOB protobuf_sources CONFIGURE_DEPENDS ${protobuf}/*.c)

# Each module depends only on those listed before it.
module(console_base FOLDERS base USES base LINKS PkgConfig::JANSSON)
module(console_snapshot FOLDERS model/snapshot model/snapshot/fields model/snapshot/groups model/snapshot/storage
  USES console_base acl sasl wire)
module(console_health FOLDERS model/health USES console_snapshot)
module(console_prediction FOLDERS model/prediction USES console_health placement)
module(console_text FOLDERS model/text USES console_prediction LINKS PkgConfig::JANSSON)
module(console_model FOLDERS model USES console_text)
module(console_recording FOLDERS model/recording USES console_model LINKS PkgConfig::ZSTD PkgConfig::OPENSSL)
module(console_term FOLDERS term USES console_model LINKS PkgConfig::NCURSESW PkgConfig::LIBUV)
module(console_config FOLDERS cluster/config USES console_model aws oauth_client sasl_client client net_layers net providers secrets
  LINKS Headers::CURL PkgConfig::OPENSSL PkgConfig::JANSSON)
module(console_responses FOLDERS cluster/responses USES console_model wire LINKS PkgConfig::JANSSON)
module(console_cluster FOLDERS cluster USES console_config console_responses LINKS PkgConfig::LIBUV PkgConfig::JANSSON Headers::CURL)
module(console_migration FOLDERS migration USES console_cluster LINKS PkgConfig::LIBUV)
module(console_mirror FOLDERS mirror mirror/groups USES console_cluster LINKS PkgConfig::LIBUV)
module(console_protobuf FOLDERS records/protobuf SOURCES ${protobuf_sources} ${builtin_imports} USES wire
  LINKS PkgConfig::PROTOBUF_C)
module(console_records FOLDERS records USES console_cluster console_protobuf regex
  LINKS PkgConfig::LIBUV PkgConfig::JANSSON PkgConfig::OPENSSL PkgConfig::PCRE2 PkgConfig::ZLIB ${JQ_LIBRARY} m)
module(console_engine FOLDERS actions/engine USES console_cluster LINKS PkgConfig::LIBUV PkgConfig::JANSSON)
module(console_change_journal FOLDERS actions/change_journal USES console_engine old_formats LINKS PkgConfig::JANSSON)
module(console_actions FOLDERS actions USES console_change_journal console_records
  LINKS PkgConfig::LIBUV PkgConfig::JANSSON)
module(console_kinds FOLDERS actions/kinds actions/kinds/backup actions/kinds/connect actions/kinds/groups actions/kinds/placement
  actions/kinds/security actions/kinds/topics
  USES console_actions regex LINKS PkgConfig::JANSSON PkgConfig::OPENSSL)
module(console_manifest FOLDERS manifest USES console_kinds wire LINKS PkgConfig::JANSSON PkgConfig::YAML)
module(console_restart FOLDERS restart USES console_change_journal LINKS PkgConfig::LIBUV PkgConfig::JANSSON)
module(console_provision FOLDERS provision USES console_config credentials old_formats LINKS PkgConfig::JANSSON PkgConfig::OPENSSL)
module(console_views FOLDERS ui/views USES console_change_journal console_records console_term)
module(console_ui FOLDERS ui USES console_change_journal console_views)
module(console_app FOLDERS app app/commands app/interactive app/output app/records
  USES console_ui console_manifest console_actions console_recording console_migration console_mirror console_restart console_provision old_formats
  LINKS Headers::ARCHIVE PkgConfig::LIBUV PkgConfig::JANSSON)

program(barnabas SOURCES main.c USES console_app build_version LINKS PkgConfig::LIBUV PkgConfig::JANSSON)
install(TARGETS barnabas RUNTIME DESTINATION bin COMPONENT barnabas)
