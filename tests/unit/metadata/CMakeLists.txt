unit_test(test_metadata_copy_on_write_map SOURCES test_metadata_copy_on_write_map.c USES metadata_inspect metadata base)
unit_test(test_metadata_image SOURCES test_metadata_image.c record_builders.c USES metadata_inspect metadata wire base)
unit_test(test_metadata_broker_index SOURCES test_metadata_broker_index.c record_builders.c broker_index_checker.c USES metadata_inspect metadata wire base)
unit_test(test_metadata_snapshot SOURCES test_metadata_snapshot.c record_builders.c
  USES metadata_inspect metadata wire base)
