unit_tests(metrics_tests USES os metrics wire base)
target_compile_definitions(metrics_tests PRIVATE REFERENCE_PAGE="${PROJECT_SOURCE_DIR}/broker/docs/metrics.md")
