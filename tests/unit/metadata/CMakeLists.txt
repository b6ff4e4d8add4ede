unit_test(test_metadata_pmap SOURCES test_metadata_pmap.c USES metadata_inspect metadata base)
unit_test(test_metadata_image SOURCES test_metadata_image.c records.c USES metadata_inspect metadata wire base)
unit_test(test_metadata_members SOURCES test_metadata_members.c records.c scan.c USES metadata_inspect metadata wire base)
unit_test(test_metadata_snapshot SOURCES test_metadata_snapshot.c records.c
  USES metadata_inspect metadata wire base)
