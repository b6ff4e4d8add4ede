unit_test(test_batch_scan SOURCES test_batch_scan.c USES tier_reader tier_metadata wire base)
