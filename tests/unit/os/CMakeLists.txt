unit_test(test_os_files SOURCES test_os_files.c thread_count.c USES os env base)
unit_test(test_os_log_output SOURCES test_os_log_output.c USES os base)
unit_test(test_os_event_loop SOURCES test_os_event_loop.c thread_count.c USES os env base)
unit_test(test_os_lost_wakeup SOURCES test_os_lost_wakeup.c USES os env base
  LINKS -Wl,--wrap=pthread_cond_signal)
unit_test(test_os_sync SOURCES test_os_sync.c USES os env base LINKS
  -Wl,--wrap=fdatasync,--wrap=fsync,--wrap=syncfs,--wrap=uname,--wrap=pthread_cond_wait)
unit_test(test_os_usable_cores SOURCES test_os_usable_cores.c USES os net env base LINKS PkgConfig::LIBUV)
unit_test(test_os_buf_pool SOURCES test_os_buf_pool.c USES os base)
unit_test(test_os_slow_disk SOURCES test_os_slow_disk.c USES os env base)
unit_test(test_os_env SOURCES test_os_env.c USES os env base)
unit_test(test_os_page_cache SOURCES test_os_page_cache.c USES os net env base LINKS PkgConfig::LIBUV)
unit_test(test_scheduler SOURCES test_scheduler.c USES simenv env base)
unit_test(test_os_turn_monitor SOURCES test_os_turn_monitor.c USES os env base LINKS PkgConfig::LIBUV)
