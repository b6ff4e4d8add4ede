# Generates and compares messages of any schema. The fuzzers use this library too.
add_library(wire_random_message STATIC random_message.c)
target_link_libraries(wire_random_message PUBLIC wire test_rng)
add_library(wire_hex STATIC hex.c)
target_link_libraries(wire_hex PUBLIC base PkgConfig::CMOCKA test_rng)

unit_tests(wire_tests USES wire_random_message wire_hex)
target_compile_definitions(wire_tests PRIVATE STORED_TABLES_DOCUMENT="${PROJECT_SOURCE_DIR}/broker/log/FORMAT.md")

add_test(NAME test_wire_schema COMMAND ${Python3_EXECUTABLE} -B -m tests.unit.wire.test_schema
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
