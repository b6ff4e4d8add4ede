# Each module depends only on those listed before it.
module(console_base FOLDERS base USES base LINKS PkgConfig::JANSSON)
module(console_feature FOLDERS core USES base)

# The rows of the snapshot's fields are generated from the declarations of its structs; see core/snapshot/field_row.h.
file(GLOB_RECURSE declarations CONFIGURE_DEPENDS core/*.h features/*.h core/*fields.c features/*fields.c)
list(APPEND declarations base/sparkline.h ../common/acl/acl.h ../common/base/disk_account.h ../common/base/disk_load.h)
set(members ${PROJECT_BINARY_DIR}/generated/console/core/snapshot/members.h)
add_custom_command(
  OUTPUT ${members}
  COMMAND ${Python3_EXECUTABLE} core/snapshot/generate_members.py ${members} ${declarations}
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
  DEPENDS core/snapshot/generate_members.py ${declarations}
  CODEGEN DEPENDS_EXPLICIT_ONLY
  COMMENT "Generating the snapshot's field rows"
  VERBATIM)
module(console_snapshot FOLDERS core/snapshot core/snapshot/fields core/snapshot/groups core/snapshot/storage
  USES console_base console_feature acl sasl wire)
target_sources(console_snapshot PRIVATE ${members})
module(console_health FOLDERS core/health USES console_snapshot)
module(console_prediction FOLDERS core/prediction USES console_health placement)
module(console_text FOLDERS core/text USES console_prediction LINKS PkgConfig::JANSSON)
module(console_model FOLDERS core/model USES console_text)
module(console_recording FOLDERS core/recording USES console_model LINKS PkgConfig::ZSTD PkgConfig::OPENSSL)
module(console_term FOLDERS core/term USES console_model LINKS PkgConfig::NCURSESW PkgConfig::LIBUV)
module(console_config FOLDERS client/config USES console_base wire aws oauth_client sasl_client client net_layers net providers secrets
  LINKS Headers::CURL PkgConfig::OPENSSL PkgConfig::JANSSON)
module(console_client FOLDERS client client/admin USES console_config acl LINKS PkgConfig::LIBUV PkgConfig::JANSSON Headers::CURL)
module(console_responses FOLDERS core/poller/responses USES console_model console_client wire LINKS PkgConfig::JANSSON)
module(console_poller FOLDERS core/poller USES console_client console_responses LINKS PkgConfig::LIBUV PkgConfig::JANSSON Headers::CURL)
module(console_engine FOLDERS core/engine USES console_poller LINKS PkgConfig::LIBUV PkgConfig::JANSSON)
module(console_change_journal FOLDERS core/change_journal USES console_engine old_formats
  LINKS PkgConfig::JANSSON PkgConfig::LIBUV PkgConfig::ZSTD)
module(console_executor FOLDERS core/executor USES console_change_journal LINKS PkgConfig::LIBUV PkgConfig::JANSSON)
module(console_views FOLDERS core/views USES console_change_journal console_term)
module(console_ui FOLDERS core/ui USES console_change_journal console_views)
module(console_app FOLDERS core/app core/app/interactive core/app/output core/app/reference
  USES console_ui console_executor console_recording old_formats LINKS PkgConfig::LIBUV PkgConfig::JANSSON)

add_subdirectory(features)

program(barnabas SOURCES main.c USES console_features build_version LINKS PkgConfig::LIBUV PkgConfig::JANSSON)
install(TARGETS barnabas RUNTIME DESTINATION bin COMPONENT barnabas)
