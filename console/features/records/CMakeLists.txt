set(protobuf ${CMAKE_CURRENT_SOURCE_DIR}/protobuf)
set(builtin_imports ${CMAKE_CURRENT_BINARY_DIR}/builtin_imports.c)
add_custom_command(
  OUTPUT ${builtin_imports}
  COMMAND ${Python3_EXECUTABLE} ${protobuf}/generate_builtin_imports.py ${PROTOC} ${builtin_imports}
  DEPENDS ${protobuf}/generate_builtin_imports.py ${protobuf}/builtin_imports.txt
  COMMENT "Compiling the built-in Protobuf imports"
  VERBATIM)
file(GLOB protobuf_sources CONFIGURE_DEPENDS ${protobuf}/*.c)

module(console_protobuf FOLDERS protobuf SOURCES ${protobuf_sources} ${builtin_imports} USES wire LINKS PkgConfig::PROTOBUF_C)
module(console_formats FOLDERS formats USES console_client console_snapshot console_protobuf regex
  LINKS PkgConfig::LIBUV PkgConfig::JANSSON PkgConfig::OPENSSL PkgConfig::PCRE2 PkgConfig::ZLIB m)
module(console_records FOLDERS scan USES console_change_journal console_formats
  LINKS PkgConfig::LIBUV PkgConfig::JANSSON PkgConfig::OPENSSL PkgConfig::PCRE2 PkgConfig::ZLIB ${JQ_LIBRARY} m)
feature(FOLDERS commands screens USES console_records)
