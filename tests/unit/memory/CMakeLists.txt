unit_test(test_memory_account SOURCES test_memory_account.c USES memory env base)
