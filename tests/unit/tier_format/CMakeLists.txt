unit_tests(tier_format_tests SOURCES memory_store.c USES tier_format config simenv env wire base)
target_compile_definitions(tier_format_tests PRIVATE PLUGIN_OBJECTS="${CMAKE_CURRENT_SOURCE_DIR}/plugin_objects")
