file(GLOB schemas CONFIGURE_DEPENDS schema/*.msg)
set(generated ${PROJECT_BINARY_DIR}/generated/common/wire)
list(TRANSFORM schemas REPLACE "^.*/(.*)\\.msg$" "${generated}/messages/\\1.h" OUTPUT_VARIABLE headers)
add_custom_command(
  OUTPUT ${generated}/messages.c
  BYPRODUCTS ${generated}/message_keys.h ${generated}/unrolled_encoder.h ${generated}/unrolled_decoder.h ${headers}
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/generate.py ${generated}
          ${CMAKE_CURRENT_SOURCE_DIR}/api_versions.txt ${schemas}
  DEPENDS generate.py schema.py api_versions.txt ${schemas}
  CODEGEN DEPENDS_EXPLICIT_ONLY
  COMMENT "Generating messages from schemas"
  VERBATIM)

file(GLOB sources CONFIGURE_DEPENDS *.c)
module(wire
  SOURCES ${sources} ${generated}/messages.c
  USES base
  LINKS PkgConfig::ISAL PkgConfig::ZLIB ${SNAPPY_LIBRARY} PkgConfig::LZ4 PkgConfig::ZSTD)
