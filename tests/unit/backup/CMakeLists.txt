unit_tests(backup_tests SOURCES ../tier_format/memory_store.c USES backup backup_format tier_format log_format config simenv env wire base)
