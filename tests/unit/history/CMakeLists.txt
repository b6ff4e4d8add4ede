add_compile_definitions(SOURCE_DIR="${PROJECT_SOURCE_DIR}")
unit_tests(history_tests USES history simenv env wire base)
