file(GLOB runner CONFIGURE_DEPENDS runner/*.c)
unit_tests(test_scenarios SOURCES ${runner} ../broker/node_fixture.c ../broker/single_broker_fixture.c USES server simenv)
target_compile_definitions(test_scenarios PRIVATE SCENARIO_DIR="${CMAKE_CURRENT_SOURCE_DIR}")
