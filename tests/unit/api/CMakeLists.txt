unit_test(test_producer_sequence_guard SOURCES test_producer_sequence_guard.c USES api wire base)
unit_test(test_response_encoding SOURCES test_response_encoding.c USES api wire base)
unit_test(test_frame_inspectors SOURCES test_frame_inspectors.c USES api log env wire base)
unit_test(test_fetch_progress SOURCES test_fetch_progress.c USES api base)
