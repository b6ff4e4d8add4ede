unit_tests(backup_tests SOURCES ../tier_format/memory_store.c USES tier tier_format log_format config simenv env wire base)
