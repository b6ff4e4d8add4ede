# Generates and compares messages of any schema. The fuzzers use this library too.
add_library(wire_random_message STATIC random_message.c)
target_link_libraries(wire_random_message PUBLIC wire test_rng)
add_library(wire_hex STATIC hex.c)
target_link_libraries(wire_hex PUBLIC base PkgConfig::CMOCKA test_rng)

file(GLOB tests CONFIGURE_DEPENDS test_*.c)
foreach(file ${tests})
  get_filename_component(name ${file} NAME_WE)
  unit_test(${name} SOURCES ${file} USES wire_random_message wire_hex)
endforeach()
target_compile_definitions(test_stored_rows PRIVATE STORED_TABLES_DOCUMENT="${PROJECT_SOURCE_DIR}/broker/docs/stored-tables.md")

add_test(NAME test_wire_schema COMMAND ${Python3_EXECUTABLE} -B -m tests.unit.wire.test_schema
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
