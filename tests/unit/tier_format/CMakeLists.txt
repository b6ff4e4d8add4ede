unit_test(test_backup_settings SOURCES test_backup_settings.c USES tier_format config wire base)
unit_test(test_remote_objects SOURCES test_remote_objects.c USES tier_format simenv env wire base)
target_compile_definitions(test_remote_objects PRIVATE PLUGIN_OBJECTS="${CMAKE_CURRENT_SOURCE_DIR}/plugin_objects")
unit_test(test_backup_objects SOURCES test_backup_objects.c memory_store.c USES tier_format env wire base)
