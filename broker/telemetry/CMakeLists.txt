set(generated ${PROJECT_BINARY_DIR}/generated/broker/telemetry)
file(MAKE_DIRECTORY ${generated})
add_custom_command(
  OUTPUT ${generated}/otlp.pb-c.h ${generated}/otlp.pb-c.c
  COMMAND ${PROTOC_C} --proto_path=${CMAKE_CURRENT_SOURCE_DIR} --c_out=${generated} otlp.proto
  DEPENDS otlp.proto
  CODEGEN DEPENDS_EXPLICIT_ONLY
  COMMENT "Generating the OTLP decoder"
  VERBATIM)
set_source_files_properties(${generated}/otlp.pb-c.c PROPERTIES COMPILE_OPTIONS -w)

file(GLOB sources CONFIGURE_DEPENDS *.c)
module(telemetry
  SOURCES ${sources} ${generated}/otlp.pb-c.c ${generated}/otlp.pb-c.h
  USES metrics metadata config memory env wire base
  LINKS PkgConfig::PROTOBUF_C)
