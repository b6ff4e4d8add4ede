file(GLOB runner CONFIGURE_DEPENDS runner/*.c)
list(FILTER runner EXCLUDE REGEX "/test_[^/]*$")
test_program(test_scenarios SOURCES runner/test_scenarios.c ${runner} ../broker/node_fixture.c ../broker/single_broker_fixture.c
  USES server simenv LINKS PkgConfig::CMOCKA)
target_compile_definitions(test_scenarios PRIVATE SCENARIO_DIR="${CMAKE_CURRENT_SOURCE_DIR}")
add_dependencies(unit_test_programs test_scenarios)
add_test(NAME test_scenarios COMMAND test_scenarios)
set_tests_properties(test_scenarios PROPERTIES TIMEOUT 300)
