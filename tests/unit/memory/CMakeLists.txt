unit_tests(memory_tests USES memory env base)
target_compile_definitions(memory_tests PRIVATE LIMITS_PAGE="${PROJECT_SOURCE_DIR}/broker/memory/README.md")
