unit_test(test_metrics SOURCES test_metrics.c USES os metrics base)
target_compile_definitions(test_metrics PRIVATE REFERENCE_PAGE="${PROJECT_SOURCE_DIR}/broker/docs/metrics.md")
unit_test(test_client_table SOURCES test_client_table.c USES metrics wire base)
