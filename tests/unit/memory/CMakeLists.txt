unit_test(test_memory_account SOURCES test_memory_account.c USES memory env base)
unit_test(test_shared_limits SOURCES test_shared_limits.c USES memory env base)
target_compile_definitions(test_shared_limits PRIVATE SECURITY_PAGE="${PROJECT_SOURCE_DIR}/broker/docs/security.md")
