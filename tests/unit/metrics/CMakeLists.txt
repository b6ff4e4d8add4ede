unit_test(test_metrics SOURCES test_metrics.c USES os metrics base)
target_compile_definitions(test_metrics PRIVATE REFERENCE_PAGE="${PROJECT_SOURCE_DIR}/broker/docs/metrics.md")
